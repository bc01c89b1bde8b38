/**
 * Join tokens: an id, a secret and a pin, separated by dots. The log contains only a hash of the secret. The pin is the
 * SHA-256 of the authority's public key: with it, the joining node verifies the cluster before it sends the secret.
 * An invitation follows (`transport/access/invitation.ts`).
 */

import { randomBytes } from "node:crypto";
import type { Command } from "../../core/state-machine/model/commands.ts";
import { parseName } from "../../core/state-machine/model/names.ts";
import type { Member } from "../../core/raft/configuration.ts";
import { formatInvitation, partsOf } from "../../transport/access/invitation.ts";
import { hashOfSecret } from "../../transport/tls/login-token.ts";

/**
 * Creates a token for a node called `name`, and the command that registers it. `pin` is null if the cluster has no
 * authority. With a pin and `addresses`, the token has an invitation.
 */
export function newToken(
  name: string,
  ttlMs: number,
  pin: string | null,
  addresses: readonly string[] = [],
): { readonly token: string; readonly command: Command } {
  const tokenId = randomBytes(6).toString("hex");
  const secret = randomBytes(24).toString("base64url");
  const invitation = addresses.length === 0 ? [] : [formatInvitation({ name, addresses })];
  const rest = pin === null ? [] : [Buffer.from(pin, "hex").toString("base64url"), ...invitation];
  return {
    token: [tokenId, secret, ...rest].join("."),
    command: { kind: "token-create", tokenId, sha256: hashOfSecret(secret), name: parseName(name, "node name"), ttlMs },
  };
}

/**
 * Returns the command with which `joiner` uses `token`. `publicKey` is the SHA-256 of the key that the joiner has
 * proved to own.
 */
export function useOfToken(token: string, joiner: Member, publicKey: string | undefined): Command {
  const { tokenId, secret } = partsOf(token);
  return {
    kind: "token-use",
    tokenId,
    sha256: hashOfSecret(secret),
    name: parseName(joiner.name, "node name"),
    node: joiner.id,
    ...(publicKey === undefined ? {} : { publicKey }),
  };
}
