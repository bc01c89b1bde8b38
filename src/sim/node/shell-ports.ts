/** The ports that all shells of a simulated node have in common. */

import type { ShellLog } from "../../core/loops/ports.ts";
import type { SimulatedNode } from "./node.ts";
import { VirtualRequests } from "./virtual-requests.ts";
import { virtualTimers } from "./virtual-timers.ts";

const ignore = (): void => {};
const log: ShellLog = { debug: ignore, info: ignore, warn: ignore, error: ignore };

/** `shell` names the session, which ends with the process. */
export function shellPorts(node: SimulatedNode, shell: string) {
  return {
    self: node.id,
    sessionId: `${shell}-${node.member.name}-${node.incarnation}`,
    requests: new VirtualRequests(node),
    clock: (): number => node.clock.localMs(),
    timers: virtualTimers(node),
    log,
  };
}
