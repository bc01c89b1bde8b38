import type { MachineState } from "../../machine/state/state.ts";
import type { NodeId } from "../../raft/message.ts";
import type { GroupMember } from "../../member/group-member.ts";
import type { Clock } from "../../shell/ports.ts";
import type { Requests } from "../requests/requests.ts";
import type { DialNode } from "./connections.ts";
import type { Log } from "./log.ts";

/** What most parts of the daemon get from it. */
interface DaemonPorts {
  readonly self: NodeId;
  readonly groupMember: GroupMember;
  readonly machine: () => MachineState;
  readonly requests: Requests;
  readonly dialNode: DialNode;
  readonly clock: Clock;
  readonly wallClock: Clock;
  readonly log: Log;
}

/** The options of a part name only the ports that it needs. */
export type Ports<Name extends keyof DaemonPorts> = Pick<DaemonPorts, Name>;
