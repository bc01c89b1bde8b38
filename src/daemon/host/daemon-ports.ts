import type { ReplicatedState } from "../../core/state-machine/state/state.ts";
import type { NodeId } from "../../core/raft/message.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import type { Clock } from "../../core/loops/ports.ts";
import type { Requests } from "../requests/requests.ts";
import type { DataRoutes, DialNode } from "./connections.ts";
import type { Log } from "./log.ts";

/** What most parts of the daemon get from it. */
interface DaemonPorts {
  readonly self: NodeId;
  readonly groupMember: GroupMember;
  readonly state: () => ReplicatedState;
  readonly requests: Requests;
  readonly dialNode: DialNode;
  readonly dataNetwork: DataRoutes;
  readonly clock: Clock;
  readonly wallClock: Clock;
  readonly log: Log;
}

/** The options of a part name only the ports that it needs. */
export type Ports<Name extends keyof DaemonPorts> = Pick<DaemonPorts, Name>;
