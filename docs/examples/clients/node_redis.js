// A user of node-redis or of ioredis, whichever is named first; see test_clients.py.
const assert = require("assert");
const readline = require("readline");

const [library, ...ports] = process.argv.slice(2);
const pause = () => new Promise((done) => setTimeout(done, 50));
const quiet = (store) => store.on("error", () => {}) && store;

// The same few words for both.
const users = {
  redis: {
    async connect(ports, copies) {
      const { createClient, createCluster } = require("redis");
      const nodes = ports.map((port) => ({ url: `redis://127.0.0.1:${port}` }));
      const store = quiet(ports.length > 1
        ? createCluster({ rootNodes: nodes, useReplicas: copies,
          topologyRefreshOnReconnectionAttemptStrategy: 500 })
        : createClient(nodes[0]));
      if (ports.length > 1) // version 5 does not look for another master
        store.on("node-reconnecting", async () => {
          if (store.isOpen) store.destroy();
          while (!store.isOpen) await store.connect().catch(pause);
        });
      await store.connect();
      return store;
    },
    set: (store, key, value) => store.set(key, value, { EX: 100 }),
    lock: (store, value) => store.set("lock", value, { NX: true, PX: 100000 }),
    both: (store) => store.multi().incr("hits").expire("hits", 60).exec(),
  },
  ioredis: {
    async connect(ports, copies) {
      const Redis = require("ioredis");
      const nodes = ports.map((port) => ({ host: "127.0.0.1", port: +port }));
      return quiet(ports.length > 1
        ? new Redis.Cluster(nodes, { scaleReads: copies ? "slave" : "master" })
        : new Redis(nodes[0]));
    },
    set: (store, key, value) => store.set(key, value, "EX", 100),
    lock: (store, value) => store.set("lock", value, "PX", 100000, "NX"),
    both: async (store) => (await store.multi().incr("hits").expire("hits", 60)
      .exec()).map(([, answer]) => answer),
  },
};
const user = users[library];

// One connection that follows the leader, and a lock.
async function sentinel() {
  if (library !== "ioredis") return;
  const Redis = require("ioredis");
  const sentinels = ports.map((port) => ({ host: "127.0.0.1", port: +port }));
  const store = quiet(new Redis({ name: "mymaster", sentinels,
    enableReadyCheck: false }));
  await basics(store);
  let Redlock;
  try {
    Redlock = require("redlock");
  } catch {
    return; // it is not installed
  }
  const redlock = new (Redlock.default || Redlock)([store], { retryCount: 0 });
  const acquire = (redlock.acquire || redlock.lock).bind(redlock);
  const lock = await (await acquire(["a", "b"], 60000)).extend(90000);
  await assert.rejects(acquire(["b"], 60000));
  assert.ok(await store.pttl("b") > 60000);
  await (lock.release ? lock.release() : lock.unlock());
  assert.equal(await store.exists("a", "b"), 0);
}

async function basics(store) {
  assert.equal(await user.set(store, "colour", "blue"), "OK");
  assert.equal(await store.get("colour"), "blue");
  assert.equal(await user.lock(store, "me"), "OK");
  assert.equal(await user.lock(store, "you"), null);
  assert.deepEqual(await user.both(store), [1, 1]);
  assert.equal(await store.del("hits"), 1);
  assert.equal(await store.del("lock"), 1);
}

async function untilDone(what) {
  for (;;) {
    try {
      return await what();
    } catch (error) {
      await pause(); // nobody leads now
    }
  }
}

async function leader() {
  for (const port of ports) {
    const store = await user.connect([port]);
    if (/role:master/.test(await store.info())) return store;
  }
}

(async () => {
  const lines = readline.createInterface({ input: process.stdin })[
    Symbol.asyncIterator]();
  const store = await user.connect(ports);
  await basics(store);
  await basics(await leader());
  await sentinel();
  const copies = await user.connect(ports, true);
  while (await copies.get("colour") !== "blue") await pause();
  console.log("ready");
  let number = -1;
  do {
    number++;
    await untilDone(() => user.set(store, `key:${number}`, `${number}`));
    console.log(number);
  } while ((await lines.next()).value === "go on");
  let kept = 0;
  for (let at = 0; at <= number; at++)
    kept += await untilDone(() => store.get(`key:${at}`)) === `${at}`;
  console.log(kept);
  process.exit();
})().catch((error) => { console.error(error); process.exit(1); });
