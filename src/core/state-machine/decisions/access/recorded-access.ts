/** Decides the two events of a call that the log does not carry out itself: its request and its outcome. */

import type { AccessCommand, AccessOutcome } from "../../model/commands.ts";
import { accept, type Decision } from "../../model/decision.ts";
import { levelOf } from "../../model/level.ts";
import { identityOf } from "../../state/event-subject.ts";
import { recordEvent } from "../../state/events.ts";
import { getVmByUuid } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import type { Phrase } from "../../texts/phrase.ts";
import { phrase } from "../../texts/wording.ts";
import { requestOutcomeLevel } from "../../model/access/request-outcome.ts";

export function decideAccess(state: ReplicatedState, { what, subject, node, part }: AccessCommand): Decision {
  const text = levelOf(state) < requestOutcomeLevel ? "" : withPart(part, phrase("request-made"));
  return accept({}, recordEvent({ kind: "access", what, subject, node, text }));
}

/** The event belongs to the workload of the request, also if that has lost its name since. */
export function decideOutcome(state: ReplicatedState, command: AccessOutcome): Decision {
  const { what, subject, node, part, uuid, error } = command;
  const said =
    error === undefined ? phrase("request-done") : phrase(`request-${error.outcome}`, error.code, error.message);
  const vm = uuid === undefined ? undefined : getVmByUuid(state, uuid);
  const identity = vm === undefined ? uuid !== undefined && { vmUuid: uuid } : identityOf(vm);
  return accept({}, recordEvent({ kind: "access", what, subject, node, text: withPart(part, said), ...identity }));
}

function withPart(part: string | undefined, said: Phrase): Phrase {
  return part === undefined ? said : phrase("request-about", part, said);
}
