/**
 * The second step of a login with a password. The daemon keeps nothing between the steps: the page sends the password
 * again, together with the codes. The secret of a new factor comes back sealed for its user.
 *
 * Six digits can be guessed from many addresses, so wrong codes also delay the next one for that user. This locks
 * nobody out: a browser that has logged in with this factor has its own count, and a recovery code is never delayed.
 */

import { randomBytes } from "node:crypto";
import { Secret, TOTP } from "otpauth";
import { UserError } from "../../../base/errors.ts";
import { needsFactor } from "../../../core/state-machine/decisions/access/second-factor.ts";
import { type FactorProof, recoveryCodeCount } from "../../../core/state-machine/model/access/second-factor.ts";
import { listAuthorities, type User } from "../../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { phrase, textOf } from "../../../core/state-machine/texts/wording.ts";
import type { FactorQuestion, PasswordRequest } from "../../../transport/messages.generated.ts";
import { hashOfSecret } from "../../../transport/tls/login-token.ts";
import { unseal } from "../../../transport/tls/sealed-key.ts";
import type { Init } from "../../../transport/wire.ts";
import { openSecret, sealSecret } from "../../membership/factor-seals.ts";
import { GuessLimit } from "./guess-limit.ts";

/** 160 bits, as RFC 4226 recommends. */
const secretBytes = 20;
/** 80 bits, so that their hashes need not be slow. */
const recoveryBytes = 10;
const codeLimit = { lastMs: 15 * 60_000, forgetMs: 86_400_000 };

export interface Attempt {
  readonly state: ReplicatedState;
  readonly sealKey: Buffer | null;
  readonly known: User;
  /** The verified token of a browser that has logged in before, or null. */
  readonly device: string | null;
  readonly nowMs: number;
  readonly dateMs: number;
}

type Answers = Pick<PasswordRequest, "code" | "wantsFactor" | "enrolment" | "newCode">;

export type Checked =
  | { readonly question: Init<FactorQuestion> }
  | { readonly proof: FactorProof; readonly recoveryCodes: readonly string[] };

export class FactorCheck {
  readonly #limit = new GuessLimit(codeLimit);

  /** The password was right. Returns what the user must still enter, or what the log must use up. */
  check(attempt: Attempt, answers: Answers): Checked {
    const { state, known } = attempt;
    if (!needsFactor(state, known.user) && !answers.wantsFactor) return { proof: {}, recoveryCodes: [] };
    const hasFactor = known.user.factor !== undefined;
    if (hasFactor ? answers.code === "" : answers.enrolment === "") return { question: questionFor(attempt, answers) };
    const added = answers.enrolment === "" ? undefined : newFactor(attempt, answers);
    const proof = hasFactor ? this.#proofOf(attempt, answers.code) : {};
    return { proof: { ...proof, ...(added && { factor: added.factor }) }, recoveryCodes: added?.codes ?? [] };
  }

  #proofOf(attempt: Attempt, typed: string): FactorProof {
    const { known, device, nowMs, dateMs } = attempt;
    const { sealed = "", step: used = 0, recovery = [] } = known.user.factor ?? {};
    const code = withoutGaps(typed);
    if (recovery.includes(hashOfSecret(code))) return { recovery: hashOfSecret(code) };
    const secret = openSecret(sealed, known, currentKey(attempt));
    if (secret === null)
      throw new UserError("UNAUTHENTICATED", "the cluster has lost the secret of your second factor", {
        next: `Enter a recovery code, or ask an admin to run \`blixard user reset-factor ${known.name}\`.`,
      });
    const guesser = { source: "", name: known.name, device: device ?? `user ${known.user.number}` };
    const waitMs = this.#limit.begin(guesser, nowMs);
    if (waitMs > 0)
      throw new UserError("OVERLOADED", "too many codes were wrong", {
        next: `Try again in ${Math.ceil(waitMs / 1000)} s, or enter a recovery code.`,
      });
    const step = stepOf(secret, code, dateMs);
    if (step === null || step <= used)
      throw new UserError("UNAUTHENTICATED", textOf(phrase("code-wrong")), {
        next: "Wait for the next code, or enter a recovery code.",
      });
    this.#limit.succeed(guesser);
    return { code: { sealed, step } };
  }
}

function questionFor(attempt: Attempt, { wantsFactor }: Answers): Init<FactorQuestion> {
  const { known } = attempt;
  const { factor } = known.user;
  // Without a seal key, a recovery code still works.
  if (factor !== undefined && !wantsFactor && !hasCurrentKey(attempt)) return { asksCode: true };
  const sealKey = currentKey(attempt);
  const isLost = factor !== undefined && openSecret(factor.sealed, known, sealKey) === null;
  const asked = { asksCode: factor !== undefined, isLost };
  if (factor !== undefined && !wantsFactor && !isLost) return asked;
  const secret = randomBytes(secretBytes);
  const uri = new TOTP({ issuer: "blixard", label: known.name, secret: secretOf(secret) }).toString();
  return { ...asked, uri, enrolment: sealSecret(secret, known, sealKey) };
}

function newFactor(attempt: Attempt, { enrolment: sealed, newCode }: Answers) {
  // The present secret would let the log forget which of its codes were used.
  const isPresent = sealed === attempt.known.user.factor?.sealed;
  const secret = isPresent ? null : openSecret(sealed, attempt.known, currentKey(attempt));
  if (secret === null)
    throw new UserError("CONFLICT", "this QR code is not valid any more", { next: "Load the page again." });
  const step = stepOf(secret, withoutGaps(newCode), attempt.dateMs);
  if (step === null)
    throw new UserError("UNAUTHENTICATED", "the code does not fit this QR code", {
      next: "Scan it again. If that does not help, compare the clocks of your device and of this node.",
    });
  const codes = Array.from({ length: recoveryCodeCount }, () =>
    new Secret({ size: recoveryBytes }).base32.toLowerCase(),
  );
  const factor = { sealed, step, recovery: codes.map(hashOfSecret) };
  return { factor, codes: codes.map((code) => code.replaceAll(/.{4}(?!$)/g, "$&-")) };
}

const secretOf = (bytes: Buffer): Secret => Secret.fromHex(bytes.toString("hex"));
const withoutGaps = (typed: string): string => typed.replaceAll(/[\s-]/g, "").toLowerCase();

/** Returns the time step of the code, if that is the present one or a neighbour. */
function stepOf(secret: Buffer, token: string, timestamp: number): number | null {
  const delta = /^\d{6}$/.test(token) ? TOTP.validate({ token, secret: secretOf(secret), timestamp, window: 1 }) : null;
  return delta === null ? null : TOTP.counter({ timestamp }) + delta;
}

/** After `cluster rotate-ca`, a voter has the former seal key until it has fetched the new one. */
function hasCurrentKey({ state, sealKey }: Attempt): boolean {
  const [signing] = listAuthorities(state);
  return sealKey !== null && signing !== undefined && unseal(signing.sealedKey, signing.pin, sealKey) !== null;
}

function currentKey(attempt: Attempt): Buffer {
  if (attempt.sealKey !== null && hasCurrentKey(attempt)) return attempt.sealKey;
  throw new UserError("WRONG_STATE", "this node has no seal key yet, so it cannot check codes", {
    next: "Try again in a moment, or at another node.",
  });
}
