/** `GET /live`: sends the content of one page whenever it has changed, as lines of JSON. */

import type { ServerResponse } from "node:http";
import type { ClusterMirror } from "./cluster-mirror.ts";
import type { Pages } from "./pages.ts";
import { reportBug } from "./repeater.ts";

/** Changes within this time become one line. */
const pauseMs = 100;
/** If the mirror is stale because no page was open, the first line waits up to this long for a new poll. */
const freshMs = 100;
/** An empty line shows the browser that the connection works. */
const heartbeatMs = 5_000;

export function sendLive(response: ServerResponse, address: URL, pages: Pages, mirror: ClusterMirror): void {
  let sent = "";
  let timer: NodeJS.Timeout | undefined;
  let notBeforeMs = 0;
  const send = (): void => {
    timer = undefined;
    // A slow reader gets the latest content later, and nothing piles up.
    if (response.writableNeedDrain) return;
    const beganMs = performance.now();
    try {
      const line = JSON.stringify(pages.update(address));
      if (line !== sent) response.write(`${(sent = line)}\n`);
    } catch (error) {
      reportBug(error);
      response.destroy();
    }
    // Throttle updates, so that computing a large page takes at most a quarter of the server's time.
    notBeforeMs = performance.now() + Math.max(pauseMs, 3 * (performance.now() - beganMs));
  };
  const schedule = (): void => void (timer ??= setTimeout(send, Math.max(0, notBeforeMs - performance.now())));
  const isFresh = mirror.isFresh;
  const stop = mirror.listen(schedule);
  const first = setTimeout(schedule, isFresh ? 0 : freshMs);
  const heartbeat = setInterval(() => (response.writableNeedDrain || response.write("\n"), schedule()), heartbeatMs);
  response.once("close", () => {
    stop();
    for (const one of [timer, first, heartbeat]) clearTimeout(one);
  });
}
