/** Builds the trace line about applied entries. */

import type { Entry } from "../../base/entry.ts";
import type { Applied } from "../state-machine/apply.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import type {
  TracedClusterStep,
  TracedDiskChange,
  TracedLease,
  TracedRoomChange,
  TracedVmChange,
} from "../../trace/event.ts";
import type { TracedImageChange, TracedPoolChange } from "../../trace/lines/traced-image.ts";
import type { TracedQuotaChange } from "../../trace/lines/traced-quota.ts";
import { CauseLines } from "./cause-lines.ts";
import type { CephChanges } from "./image-lines.ts";
import { tracesActions, tracesArguments, tracesEvidence } from "./level-lines.ts";
import { tracedRanges } from "./quota-lines.ts";
import { tracedChange, tracedCapacityChanges } from "./traced.ts";

type ApplyLine = Extract<TracedClusterStep, { event: "Apply" }>;

/** Collects the effects of the entries that one step applies, in order. */
export class AppliedLine {
  readonly #digests: { readonly index: number; readonly digest: string }[] = [];
  readonly #vmChanges: TracedVmChange[] = [];
  readonly #leaseChanges: (TracedLease & { readonly index: number })[] = [];
  readonly #capacityChanges: TracedRoomChange[] = [];
  readonly #diskChanges: TracedDiskChange[] = [];
  readonly #imageChanges: TracedImageChange[] = [];
  readonly #poolChanges: TracedPoolChange[] = [];
  readonly #quotaChanges: TracedQuotaChange[] = [];
  readonly #causes: CauseLines;
  readonly #hasEvidence: boolean;
  #evidenceSince: number | undefined;
  readonly #hasActions: boolean;
  #actionsSince: number | undefined;
  readonly #hasArguments: boolean;
  #argumentsSince: number | undefined;

  /** `machine` is the state before the first entry. */
  constructor(state: ReplicatedState) {
    this.#causes = new CauseLines(state);
    this.#hasEvidence = tracesEvidence(state);
    this.#hasActions = tracesActions(state);
    this.#hasArguments = tracesArguments(state);
  }

  /** Adds the effects of the entry at `index`. Returns true if it changed a VM, a lease, a reservation or an offer. */
  add(index: number, applied: Applied, state: ReplicatedState): boolean {
    const capacities = tracedCapacityChanges(index, applied);
    for (const change of applied.vmChanges)
      this.#vmChanges.push({ ...tracedChange(index, change), ...tracedRanges(state, change) });
    for (const change of applied.leaseChanges) this.#leaseChanges.push({ index, ...change });
    this.#capacityChanges.push(...capacities);
    return applied.vmChanges.length + applied.leaseChanges.length + capacities.length > 0;
  }

  /** Entries of any kind may change disks. Returns true if this one did. */
  addDisks(index: number, { volumeChanges }: Applied): boolean {
    if (volumeChanges.length === 0) return false;
    for (const change of volumeChanges) this.#diskChanges.push({ index, ...change });
    return true;
  }

  /** Returns true if the entry has changed an image. */
  addImages({ images, pools }: CephChanges): boolean {
    for (const change of images) this.#imageChanges.push(change);
    for (const change of pools) this.#poolChanges.push(change);
    return images.length > 0;
  }

  addCauses(entry: Entry, applied: Applied, state: ReplicatedState): void {
    this.#causes.add(entry, applied, state);
  }

  /** Notes whether the entry at `index` has brought `machine` to level 8, 9 or 10. */
  addLevel(index: number, state: ReplicatedState): void {
    if (!this.#hasEvidence && tracesEvidence(state)) this.#evidenceSince ??= index;
    if (!this.#hasActions && tracesActions(state)) this.#actionsSince ??= index;
    if (!this.#hasArguments && tracesArguments(state)) this.#argumentsSince ??= index;
  }

  addQuotas(changes: readonly TracedQuotaChange[]): void {
    for (const change of changes) this.#quotaChanges.push(change);
  }

  addDigest(index: number, digest: string): void {
    this.#digests.push({ index, digest });
  }

  /** True when the worker may have to start or stop VMs because of these entries. */
  get vmsChanged(): boolean {
    return this.#vmChanges.length + this.#leaseChanges.length + this.#capacityChanges.length > 0;
  }

  /** Workers that may have to act because of these entries. */
  get workers(): ReadonlySet<string> {
    const owners = this.#vmChanges.flatMap(({ owner, move }) => (move === undefined ? [owner] : [owner, move.to]));
    return new Set([...owners, ...this.#capacityChanges.map(({ node }) => node)]);
  }

  line(index: number, configurations: ApplyLine["configurations"]): ApplyLine {
    const leases = this.#leaseChanges.length === 0 ? {} : { leaseChanges: this.#leaseChanges };
    const capacities = this.#capacityChanges.length === 0 ? {} : { roomChanges: this.#capacityChanges };
    return {
      event: "Apply",
      index,
      digests: this.#digests,
      vmChanges: this.#vmChanges,
      ...leases,
      ...capacities,
      ...(this.#diskChanges.length === 0 ? {} : { diskChanges: this.#diskChanges }),
      ...(this.#imageChanges.length === 0 ? {} : { imageChanges: this.#imageChanges }),
      ...(this.#poolChanges.length === 0 ? {} : { poolChanges: this.#poolChanges }),
      ...(this.#quotaChanges.length === 0 ? {} : { quotaChanges: this.#quotaChanges }),
      ...this.#causes.fields,
      ...(this.#evidenceSince === undefined ? {} : { evidenceSince: this.#evidenceSince }),
      ...(this.#actionsSince === undefined ? {} : { actionsSince: this.#actionsSince }),
      ...(this.#argumentsSince === undefined ? {} : { argumentsSince: this.#argumentsSince }),
      configurations,
    };
  }
}
