/* place.js - keeps a page's position when it is reloaded, or left and visited again. */

/** A later grade writes another run into the same file, and `run` tells them apart.
 * @param {string} run */
function keyOf(run) {
  let hash = 0;
  for (let at = 0; at < run.length; at++) hash = Math.imul(hash, 31) + run.charCodeAt(at) | 0;
  return `conclave ${location.pathname} ${hash}`;
}

/** Returns the position at which the page was left, or null if it is opened afresh.
 * @template Place
 * @param {string} run  the page's data
 * @param {() => Place} current
 * @returns {Place | null} */
export function keepPlace(run, current) {
  const [visit] = /** @type {PerformanceNavigationTiming[]} */ (
    performance.getEntriesByType("navigation"));
  try {
    const storage = sessionStorage, key = keyOf(run);
    addEventListener("pagehide", () => storage.setItem(key, JSON.stringify(current())));
    return visit?.type === "navigate" ? null : JSON.parse(storage.getItem(key) ?? "null");
  } catch {
    return null; /* The browser blocks storage. */
  }
}
