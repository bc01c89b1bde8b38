/** Runs the safety check for disk copies (`copy-guard.ts`) before the first step of a command, at every level. */

import { UserError } from "../../base/errors.ts";
import {
  type CopyObjection,
  copyObjection,
  type Sacrifice,
} from "../../core/state-machine/decisions/disks/copy-guard.ts";
import { levelOf } from "../../core/state-machine/model/level.ts";
import type { ReplicatedState } from "../../core/state-machine/state/state.ts";
import { textOf } from "../../core/state-machine/texts/wording.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import { callRoll, type RollCallParts } from "./roll-call.ts";

/** Throws `WRONG_STATE`. The workers on which the command relies get `timeoutMs` to answer. */
export async function guardCopies(
  parts: RollCallParts & { readonly groupMember: Pick<GroupMember, "state"> },
  sacrifice: Sacrifice,
  timeoutMs: number,
): Promise<void> {
  const { groupMember } = parts;
  const objection =
    copyObjection(groupMember.state, sacrifice) ??
    (await callRoll(parts, timeoutMs, (hasAnswered) => copyObjection(groupMember.state, sacrifice, hasAnswered)));
  if (objection !== null) throw errorOf(groupMember.state, sacrifice, objection);
}

export function errorOf(
  state: ReplicatedState,
  { node }: Pick<Sacrifice, "node">,
  { problem, advice }: CopyObjection,
): UserError {
  const level = levelOf(state);
  return new UserError("WRONG_STATE", textOf(problem, level), { node, next: textOf(advice, level) }, problem);
}
