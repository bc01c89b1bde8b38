/** The secrets with which the web process has made calls on one connection. */

import { rightsInWords } from "../../core/state-machine/texts/rights-text.ts";
import type { Caller } from "./caller.ts";

/** Returns the user for whom a secret stands now. */
export type IdentifySecret = (secret: string) => Extract<Caller, { kind: "user" }> | undefined;

/** Maximum number of logins per connection. The web process normally uses one connection for each login. */
const mostSecrets = 16;
const ended: Caller = { kind: "stranger", reason: "the login has ended", next: "Log in again." };
const misplaced: Caller = { kind: "stranger", reason: "only the web console may pass on a secret" };

export class WebSecrets {
  readonly #identify: IdentifySecret;
  /** The rights that each secret had at its first call. */
  readonly #rights = new Map<string, string>();

  constructor(identify: IdentifySecret) {
    this.#identify = identify;
  }

  /** True if a login has ended, or its rights have changed. Then its streams must end, too. */
  get isRevoked(): boolean {
    return [...this.#rights].some(([secret, rights]) => {
      const user = this.#identify(secret);
      return user === undefined || rightsInWords(user) !== rights;
    });
  }

  /** Returns the user whom `secret` identifies. The call never inherits the rights of the connection's `caller`. */
  callerOf(caller: Caller, secret: string): Caller {
    if (caller.kind !== "web") return misplaced;
    const user = this.#identify(secret);
    if (user === undefined) return ended;
    if (this.#rights.has(secret)) return user;
    if (this.#rights.size >= mostSecrets) return { kind: "stranger", reason: "the connection has too many logins" };
    this.#rights.set(secret, rightsInWords(user));
    return user;
  }
}
