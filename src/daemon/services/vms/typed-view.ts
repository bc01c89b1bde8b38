/** The typed fields of the view of a VM. They say the same as its JSON texts, and have no further secrets. */

import { listedNics } from "../../../core/state-machine/model/networks/nic.ts";
import type { GuestMachine } from "../../../core/state-machine/model/vms/qemu-record.ts";
import type { HealthCheck, Nic, Placement, VmRecord, VmSpec } from "../../../core/state-machine/model/records.ts";
import type { NewDisk } from "../../../core/state-machine/model/disks/vm-disks.ts";
import { plainSettings, settingValue } from "../../../core/state-machine/model/vms/vm-settings.ts";
import {
  pendingSettings,
  withFirstBootSettings,
  withNextSettings,
} from "../../../core/state-machine/model/vms/vm-size.ts";
import { shortName } from "../../../base/workload-name.ts";
import type {
  DiskDamage,
  VmCreateRequest,
  VmPlacement,
  VmStatus,
  VmView,
} from "../../../transport/messages.generated.ts";
import type { ScrubProgress } from "../../../drivers/disks/copies/scrub-progress.ts";
import type { Init } from "../../../transport/wire.ts";
import type { NetworkFirewall } from "../../worker/networks/firewall-status.ts";
import type { ReplicaView } from "../disks/replica-view.ts";
import type { SettingDetails } from "./setting-details.ts";
import type { Worded } from "../../../core/state-machine/texts/wording.ts";

/** The content of the field `details`. */
export interface ViewDetails extends Omit<SettingDetails, "timeoutMs" | "boot"> {
  readonly state?: string | undefined;
  readonly timeoutMs?: number | undefined;
  readonly boot?: VmSpec["boot"] | undefined;
  readonly output?: string | undefined;
  readonly addresses?: readonly string[] | undefined;
  readonly healthCheck?: HealthCheck | undefined;
  readonly health?: string | null | undefined;
  readonly healthDetail?: string | undefined;
  readonly waiting?: string | undefined;
  readonly waitingPhrase?: string;
  readonly isolated?: string | undefined;
  readonly bridgeWarnings?: readonly string[] | undefined;
  readonly firewall?: readonly NetworkFirewall[];
  readonly qemuWarnings?: readonly string[] | undefined;
  readonly unconfined?: string | undefined;
  readonly onLeaseLoss?: string;
  readonly killReason?: string;
  readonly diskStall?: string | undefined;
  readonly diskWaitsFor?: string | undefined;
  readonly rollbacks?: number | undefined;
  readonly attempts?: number | undefined;
  readonly graceMs?: number | undefined;
  readonly killed?: VmRecord["killed"] | undefined;
  readonly startsWithCluster?: true | undefined;
  readonly freshFrom?: number | undefined;
  readonly createdIndex?: number;
  readonly observedGeneration?: number;
  readonly secondCopy?: ReplicaView | undefined;
  readonly guest?: GuestMachine | undefined;
  readonly damages?: DiskDamage[];
  /** The pool that has the disks, if that is not the one of `storage`, and why they have not moved. */
  readonly storedIn?: string;
  readonly storageFailure?: string | undefined;
  /** The Ceph pool that has the disks. */
  readonly sharedPool?: string;
  readonly scrub?: ScrubProgress | undefined;
  readonly moving?: true;
  readonly move?: { readonly to: string | null; readonly live: boolean };
}

/** `vm` has texts in place of phrases (`vmInWords`). */
export function typedFields(vm: VmRecord, details: ViewDetails): Init<VmView> {
  const { spec, exit, placement } = withFirstBootSettings(vm);
  const wanted = withNextSettings(vm).spec;
  const pending = pendingSettings(vm);
  const start = details.start === true;
  return {
    settings: requestFor(spec, start),
    nextSettings: pending.length === 0 ? null : requestFor(wanted, start),
    pendingSettings: pending,
    hiddenSettings: details.hiddenSettings,
    ended: exit && { how: exit.how, code: (exit.code ?? -1) < 0 ? null : exit.code, signal: exit.signal ?? "" },
    placed: placedOf(placement),
    status: statusOf(details),
  };
}

/** Returns the request that creates a VM with this specification, but without its secret settings. */
function requestFor(spec: VmSpec, start: boolean): Init<VmCreateRequest> {
  const { driver, cpus, memoryMib, imageDigest, run, publish, restart, health, labels, place, folders, devices } = spec;
  const { hostname, sshKeys } = spec.cloudInit ?? {};
  const hasNics = spec.network !== undefined || spec.nics !== undefined;
  const request: Init<VmCreateRequest> = {
    name: shortName(spec.name),
    driver,
    cpus,
    memoryMib,
    imageDigest,
    run,
    publish,
    labels,
    place,
    folders,
    devices,
    start,
    image: spec.boot === undefined ? spec.image : "",
    diskMib: settingValue("disk", spec) as number,
    disks: settingValue("volume", spec) as readonly NewDisk[],
    nics: hasNics ? listedNics({ ...spec, offline: false }).map(requestedNic) : [],
    restart: restart?.when,
    restartLimit: restart?.limit,
    restartBackoffMs: restart?.backoffMs,
    health: health && healthOf(health),
    taskTimeoutMs: spec.timeoutMs,
    cloudInit: hostname === undefined && sshKeys === undefined ? null : { hostname, sshKeys },
  };
  for (const { field } of plainSettings) Reflect.set(request, field, spec[field]);
  return request;
}

/** A network decides the other settings of its interfaces. */
function requestedNic(nic: Nic): Nic {
  const { bridge: _, vlan: __, gateways: ___, dns: ____, ...own } = nic;
  return nic.network === undefined ? nic : own;
}

function healthOf({ probe, intervalMs, timeoutMs, threshold }: HealthCheck): Init<VmCreateRequest["health"]> {
  return { intervalMs, timeoutMs, threshold, ...probe };
}

/** A worker may offer less than its VMs use, and the fields of the message cannot be negative. */
function placedOf({ strategy, node, score, rejected, preempts }: Placement): Init<VmPlacement> {
  return {
    strategy,
    nodeId: node,
    freeMemoryMib: Math.max(0, score),
    rejected: rejected.map(({ node: nodeId, score: free, ...why }) => ({
      nodeId,
      ...(why as Worded<"reason">),
      freeMemoryMib: free === undefined ? null : Math.max(0, free),
    })),
    preempts,
  };
}

function statusOf(details: ViewDetails): Init<VmStatus> {
  const { addresses, health, healthDetail, waiting, isolated, state, start, attempts, rollbacks, output } = details;
  const { createdIndex, observedGeneration, secondCopy, move, guest, boot } = details;
  return {
    health: health ?? "",
    addresses,
    healthDetail,
    waiting,
    waitingPhrase: details.waitingPhrase,
    isolated,
    bridgeWarnings: details.bridgeWarnings,
    firewall: details.firewall,
    qemuWarnings: details.qemuWarnings,
    unconfined: details.unconfined,
    onLeaseLoss: details.onLeaseLoss,
    killReason: details.killReason,
    diskStall: details.diskStall,
    diskWaitsFor: details.diskWaitsFor,
    state,
    start,
    attempts,
    rollbacks,
    output,
    createdIndex,
    observedGeneration,
    secondCopy,
    guest,
    boot,
    damages: details.damages,
    storedIn: details.storedIn,
    sharedPool: details.sharedPool,
    scrub: details.scrub,
    killed: details.killed,
    startsWithCluster: details.startsWithCluster,
    move: move && { to: move.to ?? "", live: move.live },
  };
}
