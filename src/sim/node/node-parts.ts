/** The parts of a simulated node while its daemon runs. */

import type { Replica } from "../../replica/replica.ts";
import type { Attempts } from "../../shell/attempts.ts";
import type { Executor } from "../../shell/executor.ts";
import type { Loop } from "../../shell/loop.ts";
import type { TraceWriter } from "../../trace/writing/writer-contract.ts";
import type { Forwarding } from "./forwarding.ts";
import type { Leases } from "./leases.ts";
import type { SnapshotPull } from "./snapshot-pull.ts";
import type { VirtualVms } from "./virtual-vms.ts";

/** The parts that exist as long as the process. */
export interface NodeParts {
  readonly replica: Replica;
  readonly loop: Loop;
  readonly trace: TraceWriter;
  readonly executor: Executor;
  readonly vms: VirtualVms;
  readonly attempts: Attempts;
  readonly forwarding: Forwarding;
  readonly pull: SnapshotPull;
  /** Null if workers hold no leases in this simulation. */
  readonly leases: Leases | null;
}
