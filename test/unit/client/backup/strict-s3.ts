/**
 * A small S3 on loopback with the rules of the strictest services: parts have one size and a checksum. Tests make it
 * fail, and lock or archive its objects, which the real server of `test/s3-server.ts` cannot do.
 */

import { createHash, randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { onTestFinished } from "vitest";
import type { S3Access } from "../../../../src/core/state-machine/model/disks/schedule-record.ts";

export type Step = "list" | "begin" | "part" | "complete" | "abort" | "delete" | "head" | "read";
type Reply = readonly [status: number, body: string | Buffer, headers?: Record<string, string | number>];

export const refusal = (status: number, code: string, message = ""): Reply => [
  status,
  `<?xml version="1.0"?>\n<Error><Code>${code}</Code><Message>${message}</Message></Error>`,
];

export class StrictS3 {
  /** By their keys. */
  readonly objects = new Map<string, Buffer>();
  readonly archived = new Set<string>();
  readonly locked = new Set<string>();
  isVersioned = false;
  /** How far its clock is ahead. */
  aheadMs = 0;
  pageEntries = 1_000;
  readonly requests: IncomingMessage[] = [];
  /** May answer in place of the server; `proceed` carries the request out. */
  intercept: (step: Step, proceed: () => Reply) => Reply = (_step, proceed) => proceed();
  readonly #uploads = new Map<string, Buffer[]>();

  /** The server ends with the test. */
  async start(tls?: { readonly key: Buffer; readonly cert: Buffer }): Promise<S3Access> {
    const serve = (request: IncomingMessage, response: ServerResponse): void => void this.#serve(request, response);
    const server = (tls === undefined ? createServer(serve) : createTlsServer(tls, serve)).listen(0, "127.0.0.1");
    await once(server, "listening");
    onTestFinished(() => server.close().closeAllConnections());
    const endpoint = `${tls === undefined ? "http" : "https"}://127.0.0.1:${(server.address() as AddressInfo).port}`;
    return { endpoint, region: "test", accessKey: "test", secretKey: "test" };
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const url = new URL(request.url ?? "", "http://s3.invalid");
    const body = Buffer.concat(await request.toArray());
    const step = stepOf(request.method ?? "", url.searchParams);
    this.requests.push(request);
    const [status, content, headers] =
      this.#refusalOf(request) ?? this.intercept(step, () => this.#reply(step, url, request, body));
    response.writeHead(status, { date: new Date(Date.now() + this.aheadMs).toUTCString(), ...headers }).end(content);
  }

  /** Many servers know none of the newer checksums. */
  #refusalOf({ headers }: IncomingMessage): Reply | undefined {
    if (Object.keys(headers).some((name) => name.includes("checksum"))) return refusal(501, "NotImplemented");
    const signed = String(headers["x-amz-date"]).replace(/(....)(..)(..T..)(..)/, "$1-$2-$3:$4:");
    const isOnTime = Math.abs(Date.now() + this.aheadMs - Date.parse(signed)) < 900_000;
    return isOnTime ? undefined : refusal(403, "RequestTimeTooSkewed");
  }

  #reply(step: Step, { pathname, searchParams: query }: URL, { headers }: IncomingMessage, body: Buffer): Reply {
    const key = pathname.split("/").slice(2).join("/");
    const id = query.get("uploadId") ?? randomUUID();
    if (step === "list")
      return [
        200,
        this.#listing(
          query.has("uploads") ? null : (query.get("prefix") ?? ""),
          Number(query.get("continuation-token")),
        ),
      ];
    if (step === "begin") {
      this.#uploads.set(id, []);
      return [200, `<InitiateMultipartUploadResult><UploadId>${id}</UploadId></InitiateMultipartUploadResult>`];
    }
    if (!query.has("uploadId")) return this.#object(step, key, headers.range ?? "");
    const parts = this.#uploads.get(id);
    if (parts === undefined) return refusal(404, "NoSuchUpload");
    if (step === "part") {
      if (headers["content-md5"] !== createHash("md5").update(body).digest("base64"))
        return refusal(400, "InvalidRequest");
      parts[Number(query.get("partNumber")) - 1] = body;
      return [200, "", { etag: '"part"' }];
    }
    this.#uploads.delete(id);
    if (step === "abort") return [204, ""];
    const size = parts[0]?.length ?? 0;
    if (parts.some(({ length }, at) => (at < parts.length - 1 ? length !== size : length > size)))
      return refusal(400, "InvalidPart");
    this.objects.set(key, Buffer.concat(parts));
    return [200, "<CompleteMultipartUploadResult><ETag>whole</ETag></CompleteMultipartUploadResult>"];
  }

  #object(step: Step, key: string, range: string): Reply {
    const data = this.objects.get(key);
    if (data === undefined) return refusal(404, "NoSuchKey");
    if (step === "head") return [200, "", { "content-length": data.length }];
    if (step === "read") {
      const [first = 0, last = 0] = range.slice("bytes=".length).split("-").map(Number);
      return this.archived.has(key) ? refusal(403, "InvalidObjectState") : [206, data.subarray(first, last + 1)];
    }
    if (this.locked.has(key)) return refusal(409, "ObjectLockedByBucketPolicy");
    this.objects.delete(key);
    return [204, "", this.isVersioned ? { "x-amz-delete-marker": "true" } : {}];
  }

  #listing(prefix: string | null, first: number): string {
    const found = [...this.objects].filter(([key]) => prefix !== null && key.startsWith(prefix));
    const contents = found.map(([key, { length }]) => `<Contents><Key>${key}</Key><Size>${length}</Size></Contents>`);
    const end = first + this.pageEntries;
    const next = end < found.length ? `<NextContinuationToken>${end}</NextContinuationToken>` : "";
    const page = contents.slice(first, end).join("");
    return `<ListBucketResult><IsTruncated>${next !== ""}</IsTruncated>${next}${page}</ListBucketResult>`;
  }
}

function stepOf(method: string, query: URLSearchParams): Step {
  if (query.has("uploadId")) return method === "PUT" ? "part" : method === "POST" ? "complete" : "abort";
  if (method === "GET") return ["uploads", "list-type", "versions"].some((name) => query.has(name)) ? "list" : "read";
  return method === "POST" ? "begin" : method === "HEAD" ? "head" : "delete";
}
