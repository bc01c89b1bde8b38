/** Connection by which a node joins a cluster. */

import { UserError } from "../../base/errors.ts";
import { either, flag, sentences, withFlags } from "../../base/flagged-text.ts";
import { type Connection, NoAnswer } from "../../transport/client.ts";
import { insecure } from "../../transport/access/credentials.ts";
import type { AddMemberRequest, AddMemberResponse } from "../../transport/messages.generated.ts";
import type { NodeKeys } from "../../transport/tls/node-keys.ts";
import { foreignCluster, foreignError, securityByPin } from "../../transport/tls/pin.ts";
import type { Init } from "../../transport/wire.ts";
import type { Clock } from "../../core/loops/ports.ts";
import { pinOf } from "../../transport/access/invitation.ts";
import type { Security } from "../../transport/access/security.ts";
import { dial } from "../host/connections.ts";
import { tryCall } from "../host/member-call.ts";
import { phrase, phrasedError } from "../../core/state-machine/texts/wording.ts";
import { received, says } from "../../core/state-machine/texts/phrase-match.ts";

const explainMs = 10_000;
/** Long enough for a seed to restart. */
const seedTimeoutMs = 5_000;

/**
 * Connects to a member. With the pin in the token, this node verifies the cluster before it sends anything, and proves
 * its own key. Tokens of clusters without an authority have no pin; then the owner of the seed is checked.
 */
export async function dialSeed(
  address: string,
  token: string,
  { keys, security }: { readonly keys: NodeKeys; readonly security: Pick<Security, "checkServer"> },
  timeoutMs: number,
): Promise<Connection> {
  const pin = pinOf(token);
  if (pin === null) return dial(address, timeoutMs, { ...insecure, checkServer: security.checkServer });
  return dial(address, timeoutMs, securityByPin((await keys.requireOwn()).tls, pin));
}

/** The error of a member whose connection to the address of the joining node has failed. */
export function joinerIsUnreachable(member: string, { message }: UserError): UserError {
  return phrasedError("UNREACHABLE", phrase("joiner-unreachable", member, message), {
    next: sentences(
      either(
        "Open this TCP port on the joining machine",
        withFlags`start its node with ${flag("advertise")} set to an address that the members reach`,
      ),
      "Then join with the same token.",
    ),
  });
}

/** Returns the error for people: a node that answers, but is in another cluster or in none, is not unreachable. */
export async function explainSeed(address: string, error: unknown): Promise<unknown> {
  if (!(error instanceof UserError) || error.code !== "UNREACHABLE") return error;
  if (says(received(error.message, error.phrase), "joiner-unreachable")) return error;
  if (error instanceof NoAnswer) return tryAnotherSeed(error);
  const answer = await tryCall(dial(address, explainMs, insecure), ({ cluster }) => cluster.identify({}));
  if (answer?.clusterId === "")
    return new UserError("NOT_INITIALIZED", `the node at ${address} is not in a cluster yet`, {
      next: "Join at a member.",
    });
  if (error.message.includes(foreignCluster)) return foreignError(address);
  return tryAnotherSeed(error);
}

function tryAnotherSeed({ code, message }: UserError): UserError {
  return new UserError(code, message, { next: "Join at another member, with the same token." });
}

/** Asks the seed to add this node, also over a new connection after the first one broke. */
export class SeedCalls {
  #seed: Connection;
  readonly #dial: () => Promise<Connection>;
  readonly #clock: Clock;
  /** Time of the last sign of life. */
  #seenMs: number;

  constructor(seed: Connection, dial: () => Promise<Connection>, clock: Clock) {
    this.#seed = seed;
    this.#dial = dial;
    this.#clock = clock;
    this.#seenMs = clock();
  }

  /**
   * Returns null if the request must be repeated. Throws `UNREACHABLE` if the seed has died, unless this node is a
   * member already and can complete the join without the seed.
   */
  async addMember(
    request: Init<AddMemberRequest>,
    timeoutMs: number,
    isMember: boolean,
  ): Promise<AddMemberResponse | null> {
    try {
      return await this.#seed.cluster.addMember(request, { timeoutMs });
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      if (error.code === "UNREACHABLE") {
        if (isMember || this.#clock() - this.#seenMs < seedTimeoutMs) return null;
        throw error;
      }
      this.#seenMs = this.#clock();
      if (error.code === "CHANGE_PENDING") return null;
      if (error.code !== "OUTCOME_UNKNOWN") throw error;
      // If the connection broke, only a new one shows whether the seed can be reached.
      this.#seed.close();
      this.#seed = await this.#dial();
      return null;
    }
  }

  close(): void {
    this.#seed.close();
  }
}
