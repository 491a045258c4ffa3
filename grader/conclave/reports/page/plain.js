/* plain.js - starts a test's page that has no recorded steps. */
import { start, timeline } from "./timeline.js";

export { timeline };

start(null);
