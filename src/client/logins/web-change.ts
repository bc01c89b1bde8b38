/** Changes the settings of the web console, and waits until the voters follow them. */

import type { SetWebRequest, WebStatus, WebServer } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { type DaemonSession, defaultWaitMs } from "../session/daemon-session.ts";

export async function changeWeb(daemon: DaemonSession, change: Init<SetWebRequest>): Promise<WebStatus> {
  await daemon.write((client, request, options) => client.cluster.setWeb({ ...change, request }, options), {
    defaultMs: defaultWaitMs,
  });
  return settledWeb(daemon);
}

/** Waits until each voter that answers serves the console, or has failed. */
export function settledWeb(daemon: DaemonSession): Promise<WebStatus> {
  return daemon.wait(async (client, options) => {
    const value = await client.cluster.getWeb({}, options);
    const names = value.servers.flatMap(({ name, state }) => (state === "starting" ? [name] : []));
    return names.length === 0 ? { done: true, value } : { done: false, state: `waiting for ${names.join(", ")}` };
  }, "the voters to serve the web console");
}

export function webProblems(servers: readonly WebServer[]): readonly string[] {
  return servers.flatMap(({ name, state, problem }) => {
    if (state === "failed") return `${name} does not serve the web console: ${problem}`;
    return state === "serving" && problem !== ""
      ? `${name} keeps its former certificate for the web console: ${problem}`
      : [];
  });
}
