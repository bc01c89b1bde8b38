/** `vm plan` and `apply`: what a request to create would do, and how an existing VM must change to satisfy it. */

import { type ErrorCode, UserError } from "../../../base/errors.ts";
import { commandProblem } from "../../../core/state-machine/check-command.ts";
import { withPinChange } from "../../../core/state-machine/decisions/failover/pin-choice.ts";
import { withStatedPin } from "../../../core/state-machine/model/vms/pinning.ts";
import type { NotInForce } from "../../../core/state-machine/model/vms/not-in-force.ts";
import { notInForceIn } from "../views.ts";
import { pinImage } from "../../../core/state-machine/decisions/vms/image.ts";
import { type Plan, planVm } from "../../../core/state-machine/decisions/placement/plan.ts";
import { decideSet } from "../../../core/state-machine/decisions/vms/vm-change.ts";
import { type Difference, differencesOf } from "../../../core/state-machine/decisions/vms/vm-difference.ts";
import { isRefusal } from "../../../core/state-machine/model/decision.ts";
import type { VmCommand } from "../../../core/state-machine/model/commands.ts";
import { levelOf } from "../../../core/state-machine/model/level.ts";
import type { VmRecord, VmSpec } from "../../../core/state-machine/model/records.ts";
import { withNewDisk } from "../../../core/state-machine/model/disks/vm-disks.ts";
import { pendingSettings } from "../../../core/state-machine/model/vms/vm-size.ts";
import { getVm } from "../../../core/state-machine/state/query.ts";
import { phrase, phrasedError, textOf } from "../../../core/state-machine/texts/wording.ts";
import type { SettingName } from "../../../core/state-machine/model/vms/vm-settings.ts";
import { keptDigest } from "./default-memory.ts";
import type { CallContext } from "../../../transport/service.ts";
import { type ConfirmationParts, refuseLostFailover } from "../disks/volume-refusals.ts";
import { memberTimeOf, type ServiceParts } from "../service-parts.ts";
import { isStarted } from "./setting-details.ts";
import { changeNotes, patchFor } from "./vm-settings.ts";
import { withAddresses } from "../../../core/state-machine/decisions/networks/network-addresses.ts";
import type { Phrase, Text } from "../../../core/state-machine/texts/phrase.ts";

type Parts = ServiceParts & ConfirmationParts;

export interface PlannedCreate extends Plan {
  /** Differences in the settings that `apply` compares at level 4. Null if the VM does not exist. */
  readonly differences: readonly Difference[] | null;
  /** Only for a VM that exists. */
  readonly change?: PlannedChange;
}

export interface PlannedChange {
  /** The differences that `PlannedCreate` lacks. */
  readonly further: readonly Difference[];
  /** Why `vm set` cannot remove the differences now. */
  readonly refusal: {
    readonly code: ErrorCode;
    readonly message: string;
    readonly phrase?: Phrase | undefined;
    readonly next?: string | undefined;
  } | null;
  /** The settings that would wait for the next start. */
  readonly nextStart: readonly SettingName[];
  /** What is not in force now. */
  readonly notInForce?: readonly NotInForce[];
  readonly notes: readonly string[];
  /** For each note, its phrase if it has one. */
  readonly phrasedNotes?: readonly Text[];
  /** See `isStarted`. */
  readonly start: boolean | null;
  readonly isPaused: boolean;
}

/** Returns what a create would do now. A malformed request is refused as in a create. */
export async function planOf(
  parts: Parts,
  command: Extract<VmCommand, { kind: "vm-create" }>,
  context: CallContext,
): Promise<PlannedCreate> {
  const { state } = parts.groupMember;
  const { spec: asked, node, volumes = [] } = command;
  const imageDigest = asked.imageDigest ?? keptDigest(state, asked);
  const pinned = pinImage(state, imageDigest === undefined ? asked : { ...asked, imageDigest });
  const whole = isRefusal(pinned) ? asked : pinned;
  const spec = volumes.reduce(withNewDisk, whole);
  // The default of the boot deadline may be longer than the time for a start, as in a create.
  const checked = volumes.reduce(withNewDisk, { ...asked, diskMib: whole.diskMib });
  const problem = commandProblem({ kind: "vm-create", spec: checked, uuid: "planned", start: true }, levelOf(state));
  if (problem !== null) throw phrasedError("INVALID_ARGUMENT", phrase("command-malformed", problem));
  const plan = planVm(state, spec, node);
  const vm = getVm(state, spec.name);
  if (vm === undefined) return { ...plan, differences: null };
  const [named, wanted] = [asked, whole].map((one) =>
    volumes.reduce(withNewDisk, { ...one, diskMib: asked.diskMib }),
  ) as [VmSpec, VmSpec];
  const connected = withAddresses(state, wanted, vm);
  const all = differencesOf(vm, isRefusal(connected) ? wanted : connected, asked.imageDigest);
  const isFurther = ({ setting, needs }: Difference): boolean => setting === "description" || needs === "first-boot";
  return {
    ...plan,
    differences: all.filter((difference) => !isFurther(difference)),
    change: {
      further: all.filter(isFurther),
      ...(await outcomeOf(parts, vm, named, all, context)),
      notInForce: notInForceIn(vm),
      start: isStarted(vm),
      isPaused: vm.desired === "paused",
    },
  };
}

/** Decides the change as `vm set` would, without making it. */
async function outcomeOf(
  parts: Parts,
  vm: VmRecord,
  wanted: VmSpec,
  differences: readonly Difference[],
  context: CallContext,
): Promise<Pick<PlannedChange, "refusal" | "nextStart" | "notes" | "phrasedNotes">> {
  const { state } = parts.groupMember;
  const outcome = (after: VmRecord, refusal: PlannedChange["refusal"] = null) => {
    const phrasedNotes = changeNotes(state, vm, after);
    return {
      refusal,
      nextStart: pendingSettings(after),
      notes: phrasedNotes.map((note) => textOf(note)),
      phrasedNotes,
    };
  };
  if (differences.length === 0) return outcome(vm);
  const names = withStatedPin(
    differences.map(({ setting }) => setting),
    wanted,
  );
  try {
    const command = withPinChange(state, { kind: "vm-set", name: vm.spec.name, ...patchFor(vm, names, wanted) });
    await refuseLostFailover(parts, command, memberTimeOf(context));
    const decision = decideSet(state, command, 0);
    if (!decision.accepted)
      return outcome(vm, {
        code: decision.code,
        message: textOf(decision.message, levelOf(state)),
        phrase: decision.message,
      });
    const [write] = decision.writes;
    return outcome(write?.table === "vm" ? (write.record ?? vm) : vm);
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    return outcome(vm, { code: error.code, message: error.message, phrase: error.phrase, next: error.place.next });
  }
}
