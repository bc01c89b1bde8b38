/** A TCP probe: finds out whether a machine is on by connecting to it, without sending data. */

import { connect } from "node:net";

/** `none`: no answer came in time, or the network knows no way to the machine. */
export function knock(host: string, port: number, withinMs: number): Promise<"accepted" | "refused" | "none"> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: withinMs });
    const end = (answer: "accepted" | "refused" | "none"): void => {
      socket.destroy();
      resolve(answer);
    };
    socket.once("connect", () => end("accepted"));
    // After this process has stalled, timers run before an answer that has arrived meanwhile. So read first.
    socket.once("timeout", () => setImmediate(end, "none"));
    socket.once("error", ({ code }: NodeJS.ErrnoException) => end(code === "ECONNREFUSED" ? "refused" : "none"));
  });
}
