/** Decisions about second factors (`model/access/second-factor.ts`). */

import type { UserRecord } from "../../model/access/credential-record.ts";
import type { FactorCommand, FactorProof, SecondFactor } from "../../model/access/second-factor.ts";
import { accept, type Decision, isRefusal, refuse, type Refused } from "../../model/decision.ts";
import { webSettingsOf } from "../../state/logins.ts";
import { getUser, type User } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { loginEnds, userEvent, userWrite } from "./user.ts";

/** Returns whether a password alone opens no login for this user. */
export function needsFactor(state: ReplicatedState, { factor }: UserRecord): boolean {
  return factor !== undefined || webSettingsOf(state).requiresFactor === true;
}

/** Returns the user after a login with this proof, or a refusal. */
export function withProofUsed(state: ReplicatedState, known: User, proof: FactorProof): User | Refused {
  const rest = known.user.factor && usedUp(known.user.factor, proof);
  if (rest !== undefined && isRefusal(rest)) return rest;
  const factor = proof.factor ?? rest;
  if (factor === undefined) return needsFactor(state, known.user) ? refuse("UNAUTHENTICATED", "code-wrong") : known;
  const { sealed, step, recovery } = factor;
  return { ...known, user: { ...known.user, factor: { sealed, step, recovery: [...recovery] } } };
}

function usedUp(factor: SecondFactor, { code, recovery }: FactorProof): SecondFactor | Refused {
  if (recovery !== undefined && factor.recovery.includes(recovery))
    return { ...factor, recovery: factor.recovery.filter((one) => one !== recovery) };
  const isFresh = code?.sealed === factor.sealed && code.step > factor.step;
  return isFresh ? { ...factor, step: code.step } : refuse("UNAUTHENTICATED", "code-wrong");
}

/** A reset ends the logins of the user, because the device with the factor may be in other hands. */
export function decideFactor(state: ReplicatedState, command: FactorCommand): Decision {
  const { name } = command;
  const known = getUser(state, name);
  if (known === undefined) return refuse("NOT_FOUND", "user-missing", name);
  const { factor, ...user } = known.user;
  if (factor === undefined || (command.kind === "factor-seal" && command.former !== factor.sealed))
    return accept({ changed: false });
  if (command.kind === "factor-seal") {
    const resealed = { ...user, factor: { ...factor, sealed: command.sealed } };
    return accept({ changed: true }, userWrite({ ...known, user: resealed }));
  }
  const ends = loginEnds(state, ({ number }) => number === user.number);
  return accept({ changed: true }, userWrite({ ...known, user }), ...ends, userEvent(name, "factor-reset"));
}
