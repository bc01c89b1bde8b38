/**
 * The second factor of a user of the web console: TOTP (RFC 6238), and recovery codes. A daemon checks a code, and the
 * log uses it up, in the entry that opens the login. So a code works once in the whole cluster.
 */

import { isCount, isListOf, isMessage, isName, isSha256, isShape, type Shape, shape } from "../check-value.ts";
import type { Name } from "../names.ts";
import type { OutsideCredential } from "./outside-credential.ts";

export const recoveryCodeCount = 10;

export interface SecondFactor {
  /** The secret, encrypted with the seal key. */
  readonly sealed: OutsideCredential;
  /** The time step of the latest code that was used. Only later ones are accepted. */
  readonly step: number;
  /** SHA-256 of the recovery codes that are left. */
  readonly recovery: readonly string[];
}

/** What a login with a password shows besides. */
export interface FactorProof {
  /** A daemon has verified a code of this time step against the secret `sealed`. */
  readonly code?: Pick<SecondFactor, "sealed" | "step">;
  /** SHA-256 of a recovery code. */
  readonly recovery?: string;
  /** The user has set up this factor. It replaces the present one, which must be shown, too. */
  readonly factor?: SecondFactor;
}

export type FactorCommand =
  | { readonly kind: "factor-reset"; readonly name: Name }
  /** The seal key was replaced. `sealed` has the same secret as `former`. */
  | { readonly kind: "factor-seal"; readonly name: Name; readonly former: string; readonly sealed: string };

const code = { sealed: isMessage, step: isCount(0) };

export const proofChecks = {
  code: isShape(shape(code)),
  recovery: isSha256,
  factor: isShape(shape({ ...code, recovery: isListOf(isSha256, recoveryCodeCount) })),
};

export const factorShapes: readonly (readonly [string, Shape])[] = [
  ["factor-reset", shape({ kind: isMessage, name: isName })],
  ["factor-seal", shape({ kind: isMessage, name: isName, former: isMessage, sealed: isMessage })],
];
