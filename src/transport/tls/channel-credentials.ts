/**
 * Lets clients of grpc-js connect to nodes. The credentials of grpc-js cannot be used: those for TLS refuse expired
 * certificates, and the others accept every server.
 */

import type { Socket } from "node:net";
import { CallCredentials, ChannelCredentials } from "@grpc/grpc-js";
import type { NodeId } from "../../core/raft/message.ts";
import { connectTls } from "./connect.ts";
import type { TlsKeys, TlsSecurity } from "../access/security.ts";

/** Takes a socket that has just connected. Resolves to the socket for HTTP/2 when the server is verified. */
type Connect = (socket: Socket) => Promise<Socket>;

export class ConnectorCredentials extends ChannelCredentials {
  readonly #isEncrypted: boolean;
  readonly #connect: Connect;

  constructor(isEncrypted: boolean, connect: Connect) {
    super();
    this.#isEncrypted = isEncrypted;
    this.#connect = connect;
  }

  override _isSecure(): boolean {
    return this.#isEncrypted;
  }

  override _equals(other: ChannelCredentials): boolean {
    return this === other;
  }

  override _createSecureConnector(): ReturnType<ChannelCredentials["_createSecureConnector"]> {
    return {
      connect: async (socket) => ({ socket: await this.#connect(socket), secure: this.#isEncrypted }),
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => CallCredentials.createEmpty(),
      destroy: () => {},
    };
  }
}

export function tlsConnector(security: TlsSecurity, keys: TlsKeys, node: NodeId | undefined): Connect {
  return (socket) =>
    new Promise((resolve, reject) => {
      const secured: Socket = connectTls(security, keys, { socket }, { node, identified: () => resolve(secured) });
      secured.on("error", reject).on("close", () => reject(new Error("the connection closed")));
    });
}
