<?php
// A user of php-redis; see test_clients.py.
$ports = array_slice($argv, 1);

function check($is_right, $what) {
    if (!$is_right) throw new Exception($what);
}

function basics($store) {
    check($store->set("colour", "blue", ["ex" => 100]), "SET");
    check($store->get("colour") === "blue", "GET");
    check($store->set("lock", "me", ["nx", "px" => 100000]), "NX");
    check(!$store->set("lock", "you", ["nx", "px" => 100000]), "NX again");
    check($store->del("lock") === 1, "DEL");
}

function cluster() {
    global $ports;
    return new RedisCluster(null, array_map(fn($p) => "127.0.0.1:$p", $ports),
                            1.5, 1.5);
}

// It knows masters alone: with the only one it loses its way, and is made anew.
function until_done($what) {
    global $store;
    while (true) {
        try {
            return $what($store);
        } catch (RedisClusterException $e) {
            usleep(50000);
            try {
                $store = cluster();
            } catch (RedisClusterException $nobody_leads) {
            }
        }
    }
}

$store = cluster();
basics($store);
$sentinel = new RedisSentinel("127.0.0.1", (int)$ports[0]);
$master = $sentinel->getMasterAddrByName("mymaster");
$single = new Redis();
$single->connect($master[0], (int)$master[1]);
basics($single);
echo "ready\n";
$number = -1;
do {
    $number++;
    until_done(fn($store) => $store->set("key:$number", $number));
    echo "$number\n";
} while (fgets(STDIN) === "go on\n");
$kept = 0;
for ($at = 0; $at <= $number; $at++)
    $kept += until_done(fn($store) => $store->get("key:$at")) === "$at";
echo "$kept\n";
