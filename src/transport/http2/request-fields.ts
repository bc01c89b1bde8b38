/** Properties of a call that are read from its header fields. */

import { clientField, secretField, sourceField } from "../access/caller.ts";
import type { Field } from "./header-block.ts";

export interface RequestFields {
  /** Path of the gRPC method. */
  readonly path: string;
  /** Milliseconds since the epoch, as `Date.now` returns; `Infinity` without a deadline. */
  readonly deadline: number;
  readonly contentLength: number | undefined;
  readonly isPost: boolean;
  /** The request is a POST with the content type of gRPC. */
  readonly isGrpc: boolean;
  /** The timeout of the request, if any, is valid. */
  readonly isWellFormed: boolean;
  /** The compression that its messages may have; `identity`: none. */
  readonly encoding: string;
  /** The client for whom a node makes this request, as `writeCaller` returns it. */
  readonly client: string | undefined;
  /** The secret of the login for which the web process makes this request. */
  readonly secret: string | undefined;
  /** The address of the owner of that login. */
  readonly source: string | undefined;
}

const timeoutForm = /^(\d{1,8})([HMSmun])$/;
const unitMs: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 };

export function requestIn(fields: readonly Field[]): RequestFields {
  let path = "";
  let contentLength: number | undefined;
  let deadline = Infinity;
  let isPost = false;
  let hasGrpcType = false;
  let isWellFormed = true;
  let encoding = "identity";
  let client: string | undefined;
  let secret: string | undefined;
  let source: string | undefined;
  for (const { name, value } of fields) {
    if (name === ":path") path = value;
    else if (name === "content-length") contentLength = Number(value);
    else if (name === ":method") isPost = value === "POST";
    else if (name === clientField) client = value;
    else if (name === secretField) secret = value;
    else if (name === sourceField) source = value;
    else if (name === "content-type") hasGrpcType = value.startsWith("application/grpc");
    else if (name === "grpc-timeout") {
      const [, digits, unit] = timeoutForm.exec(value) ?? [];
      if (unit === undefined) isWellFormed = false;
      else deadline = Date.now() + Number(digits) * (unitMs[unit] as number);
    } else if (name === "grpc-encoding") encoding = value;
  }
  const isGrpc = isPost && hasGrpcType;
  return { path, deadline, contentLength, isPost, isGrpc, isWellFormed, encoding, client, secret, source };
}
