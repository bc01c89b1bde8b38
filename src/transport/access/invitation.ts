/** Reads join tokens. Their fourth part, the invitation, has the name of the new node and addresses of members. */

import { UserError } from "../../base/errors.ts";
import { parseAddress } from "../address.ts";

export interface Invitation {
  readonly name: string;
  readonly addresses: readonly string[];
}

export function formatInvitation({ name, addresses }: Invitation): string {
  // The last comma shows that the token was copied completely.
  return Buffer.from([name, ...addresses, ""].join(",")).toString("base64url");
}

/** Returns null for a token without this part. Throws `INVALID_ARGUMENT` if the token is malformed. */
export function invitationIn(token: string): Invitation | null {
  const [id = "", secret = "", , part, more] = token.split(".");
  if (id === "" || secret === "" || more !== undefined) throw malformedToken();
  if (part === undefined) return null;
  const [name = "", ...addresses] = Buffer.from(part, "base64url").toString().split(",").slice(0, -1);
  if (!/^[a-z0-9-]{1,63}$/.test(name) || addresses.length === 0 || !addresses.every(isAddress)) throw malformedToken();
  if (formatInvitation({ name, addresses }) !== part) throw malformedToken();
  return { name, addresses };
}

interface TokenParts {
  readonly tokenId: string;
  readonly secret: string;
  readonly pin: string | null;
}

/** Throws `UserError INVALID_ARGUMENT` if the token is malformed. */
export function partsOf(token: string): TokenParts {
  invitationIn(token);
  const [tokenId = "", secret = "", pin] = token.split(".");
  if (pin !== undefined && !/^[\w-]{43}$/.test(pin)) throw malformedToken();
  return { tokenId, secret, pin: pin === undefined ? null : Buffer.from(pin, "base64url").toString("hex") };
}

/** Returns the pin of a token. Null if the cluster that made it has no authority. */
export function pinOf(token: string): string | null {
  return partsOf(token).pin;
}

function malformedToken(): UserError {
  return new UserError("INVALID_ARGUMENT", "the join token is malformed", {
    next: "Copy all of it, or make one with `blixard cluster token NAME`.",
  });
}

function isAddress(text: string): boolean {
  try {
    parseAddress(text);
    return true;
  } catch {
    // `parseAddress` refuses the text.
    return false;
  }
}
