/** Connects the keys of encrypted networks to the kernel and to the other daemons. Keys travel only over TLS. */

import { UserError } from "../../../base/errors.ts";
import { isLoopback, isOwnAddress } from "../../../base/loopback-address.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import type { Caller } from "../../../transport/access/caller.ts";
import type { TunnelKeyRequest, TunnelKeyResponse } from "../../../transport/messages.generated.ts";
import type { TlsSecurity } from "../../../transport/access/security.ts";
import { Esp, newKey } from "../../../drivers/network/esp.ts";
import type { Ports } from "../../host/daemon-ports.ts";
import { TunnelKeys } from "./tunnel-keys.ts";

export interface EncryptionOptions extends Ports<"self" | "dialNode" | "clock" | "log"> {
  readonly security: Pick<TlsSecurity, "keys" | "isPlain">;
}

const askMs = 10_000;
/** A kernel that lacks ESP is tried again after this time, because an operator may have allowed its module. */
const tryAgainMs = 300_000;

export class Encryption {
  readonly keys: TunnelKeys;
  readonly #options: EncryptionOptions;
  readonly #esp = new Esp();
  #trial: { readonly obstacle: string | null; readonly untilMs: number } | undefined;

  constructor(options: EncryptionOptions) {
    this.#options = options;
    this.keys = new TunnelKeys({ ...options, esp: this.#esp, newKey, ask: this.#ask.bind(this) });
  }

  /** Returns why this worker, which has this address, cannot encrypt; or null. */
  async obstacle(host: string): Promise<string | null> {
    const { self, clock } = this.#options;
    if (this.#trial === undefined || clock() >= this.#trial.untilMs) {
      const obstacle = await this.#esp.obstacle(host);
      this.#trial = { obstacle, untilMs: obstacle === null ? Infinity : clock() + tryAgainMs };
    }
    if (this.#trial.obstacle !== null) return this.#trial.obstacle;
    if (this.#isPlain(self)) return "its connections are not encrypted; run `blixard cluster secure`";
    return isLoopback(host) || isOwnAddress(host)
      ? null
      : `${host} is not an address of its machine, and ESP cannot pass NAT`;
  }

  /** Only the key of a node proves who the caller is. */
  async answer(caller: Caller, request: TunnelKeyRequest): Promise<TunnelKeyResponse> {
    if (caller.kind === "node") return this.keys.answer(caller.id, request);
    throw new UserError("FORBIDDEN", "only a node gets a key for its packets, over an encrypted connection");
  }

  async #ask(node: NodeId, request: TunnelKeyRequest): Promise<TunnelKeyResponse> {
    if (this.#isPlain(node)) throw new UserError("FORBIDDEN", "the connection to it is not encrypted");
    const peer = this.#options.dialNode(node, askMs);
    if (peer === null) throw new UserError("UNREACHABLE", "it is not a member of the cluster");
    return peer.cluster.tunnelKey(request).finally(() => peer.close());
  }

  #isPlain(node: NodeId): boolean {
    const { security } = this.#options;
    return security.keys() === null || security.isPlain(node);
  }
}
