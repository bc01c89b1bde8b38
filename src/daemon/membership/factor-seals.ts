/** Seals the secrets of second factors. Only voters can open them, and each only for its user. */

import type { Name } from "../../core/state-machine/model/names.ts";
import type { FactorCommand } from "../../core/state-machine/model/access/second-factor.ts";
import { listUsers, type User } from "../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../core/state-machine/state/state.ts";
import { sealBytes, unsealBytes } from "../../transport/tls/sealed-key.ts";

const labelOf = ({ user }: User): string => `second factor of user ${user.number}`;

export function sealSecret(secret: Buffer, user: User, sealKey: Buffer): string {
  return sealBytes(secret, labelOf(user), sealKey);
}

/** Returns null if it was sealed with another key or for another user, or was left out of a backup. */
export function openSecret(sealed: string, user: User, sealKey: Buffer): Buffer | null {
  return unsealBytes(sealed, labelOf(user), sealKey);
}

/** Returns the commands that take the secrets over to a new seal key. */
export function resealing(state: ReplicatedState, formerKey: Buffer, sealKey: Buffer): readonly FactorCommand[] {
  return listUsers(state).flatMap((known) => {
    const former = known.user.factor?.sealed ?? "";
    const secret = openSecret(former, known, formerKey);
    if (secret === null) return [];
    return { kind: "factor-seal", name: known.name as Name, former, sealed: sealSecret(secret, known, sealKey) };
  });
}
