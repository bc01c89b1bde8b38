/** Dry run of `vm create` (row W2): evaluates each worker without changing anything. */

import type { Refusal } from "../../model/commands.ts";
import { isRefusal, refuse } from "../../model/decision.ts";
import { pinImage } from "../vms/image.ts";
import { clusterPortTaken, connectionTaken } from "../vms/vm-addresses.ts";
import { placeByPreemption } from "./preemption.ts";
import type { NodeId, Victim, VmSpec } from "../../model/records.ts";
import { placeNew, evaluateWorkers } from "./placement.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { levelOf } from "../../model/level.ts";
import { phrase, standardText, textOf } from "../../texts/wording.ts";
import { withAddresses } from "../networks/network-addresses.ts";
import { withPcSettings } from "../vms/pc.ts";
import type { Phrase } from "../../texts/phrase.ts";

export interface PlannedWorker {
  readonly node: NodeId;
  readonly name: string;
  readonly verdict: "chosen" | "alternative" | "rejected";
  /** Free memory in MiB after placement, or null if the worker cannot take the VM. */
  readonly score: number | null;
  /** Why the worker was chosen or not. The text follows its name. */
  readonly reason: string;
  /** Only for a worker that cannot take the VM as it is. */
  readonly reasonPhrase?: Phrase;
}

export interface Plan {
  /** True if a create would be accepted and would not preempt any VM. */
  readonly fits: boolean;
  /** VMs of lower priority that would be preempted on `node`. */
  readonly preempts: readonly Victim[];
  readonly strategy: string;
  readonly node: NodeId | null;
  /** Why the create would be refused, or null. */
  readonly refusal: Pick<Refusal, "code" | "message" | "phrase"> | null;
  /** The chosen worker, then the alternatives, the best first, then the others by id. */
  readonly workers: readonly PlannedWorker[];
}

/**
 * Returns the plan for the specification `asked`, on `node` if it is given. It uses the same functions as
 * `decideCreate`.
 */
export function planVm(state: ReplicatedState, asked: VmSpec, node?: NodeId): Plan {
  const level = levelOf(state);
  const withImage = pinImage(state, asked);
  const pinned = isRefusal(withImage) ? withImage : withPcSettings(state, withImage);
  const whole = isRefusal(pinned) ? asked : pinned;
  const connected = withAddresses(state, whole, state.vms.get(whole.name));
  const spec = isRefusal(connected) ? whole : connected;
  const strategy = node === undefined ? (spec.place?.strategy ?? "most-available") : "manual";
  const taken = state.vms.has(spec.name)
    ? refuse("ALREADY_EXISTS", "vm-exists", spec.name)
    : isRefusal(connected)
      ? connected
      : (connectionTaken(state, spec, "") ?? clusterPortTaken(state, spec));
  const placed = taken ?? (isRefusal(pinned) ? pinned : placeNew(state, spec, node));
  const preemption = isRefusal(placed) && placed.code === "NO_CAPACITY" ? placeByPreemption(state, spec, node) : null;
  const preempts = preemption?.preempts ?? [];
  const chosen = isRefusal(placed) ? (preemption?.node ?? null) : placed.placement.node;
  const { able, unfit } = evaluateWorkers(state, spec);
  const nameOf = (id: NodeId): string => state.workers.get(id)?.name ?? id;
  const best = able.find((worker) => worker.node === chosen) ?? able[0];
  const workers: PlannedWorker[] = able.map((worker) => {
    const { score, words } = worker;
    const verdict = worker.node === chosen ? "chosen" : "alternative";
    const passed =
      node === undefined && best !== undefined
        ? standardText(phrase("passed-over", words, best.words), level)
        : "is not the worker that was named";
    return {
      node: worker.node,
      name: worker.name,
      verdict,
      score,
      reason: verdict === "chosen" ? `would have ${standardText(words, level)}` : passed,
    };
  });
  for (const { node: id, reason } of unfit) {
    const makesWay = id === preemption?.node;
    const words = makesWay ? phrase("room-after-preemption", ...preempts.map(({ vm }) => vm)) : reason;
    workers.push({
      node: id,
      name: nameOf(id),
      verdict: id === chosen ? "chosen" : "rejected",
      score: makesWay ? preemption.score : null,
      reason: textOf(words, level),
      ...(typeof words === "object" && { reasonPhrase: words }),
    });
  }
  workers.sort((one, other) => Number(other.node === chosen) - Number(one.node === chosen));
  const refusal =
    isRefusal(placed) && preemption === null
      ? { code: placed.code, message: textOf(placed.message, level), phrase: placed.message }
      : null;
  return { fits: refusal === null && preemption === null, preempts, strategy, node: chosen, refusal, workers };
}
