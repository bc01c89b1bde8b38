/** The options of an executor. */

import type { PortRange } from "../../core/state-machine/model/networks/port-ranges.ts";
import type { DriverName, VmRecord } from "../../core/state-machine/model/records.ts";
import type { TraceWriter } from "../../trace/writing/writer-contract.ts";
import type { VmDriver } from "../../drivers/driver.ts";
import type { MachinePools } from "../../drivers/disks/pools/machine-pools.ts";
import type { Ports } from "../host/daemon-ports.ts";
import type { RunDirectories } from "../host/run-directories.ts";
import type { CephPools } from "./ceph/ceph-pools.ts";
import type { LocalImages } from "./local-images.ts";
import type { LocalNetworks } from "./networks/local-networks.ts";
import type { CephVolumes } from "./ceph/ceph-volumes.ts";
import type { TransferPacer } from "./transfers/transfer-pacer.ts";
import type { VmCount } from "../metrics/vm-count.ts";
import type { VmHere } from "../peers.ts";

export interface ExecutorOptions extends Ports<"self" | "state" | "requests" | "dialNode" | "dataNetwork" | "log"> {
  readonly group: string;
  readonly drivers: ReadonlyMap<DriverName, VmDriver>;
  readonly runs: RunDirectories;
  readonly pools: MachinePools;
  readonly cephPools: CephPools;
  readonly cephVolumes: CephVolumes;
  readonly images: Pick<LocalImages, "recordOf" | "ensure" | "cdOf" | "cdPath">;
  readonly networks: Pick<
    LocalNetworks,
    "prepare" | "connect" | "reach" | "hasRulesFor" | "portProblemOf" | "firewallProblemOf" | "readFilter"
  >;
  /** The last index of the log when this daemon started. For `lastingIndex`, see `core/raft/forgotten.ts`. */
  readonly restoredIndex: number;
  readonly lastingIndex: () => number;
  /** Asks the worker of a VM what it knows about the VM. */
  readonly askOwner: (vm: VmRecord) => Promise<VmHere>;
  readonly trace: TraceWriter;
  readonly vmCount: VmCount;
  readonly pacer: TransferPacer;
  /** Where this worker receives replicas. */
  readonly copyEndpoint: { readonly host: string; readonly ports: PortRange; readonly confines?: boolean };
  /** The format of the data allowed release 0.3.0 to run before this daemon. It updates no size record of a disk. */
  readonly mayFollowSizelessRelease: boolean;
  readonly scrubEveryMs: number;
  readonly bootDeadlineMs: number;
  readonly stopGraceMs: number;
  /** Whether this worker holds its lease, so that it may start VMs. */
  readonly mayRun: () => boolean;
  /** The duration of the slowest recent write of the log. */
  readonly slowestWriteMs: () => number;
  /** Called if the worker cannot continue: its trace cannot be written, or an invariant is violated. */
  readonly fail: (error: unknown) => void;
}
