/**
 * The client of the AWS SDK, which signs requests and reads and writes their XML. It gets each setting from here, so it
 * reads no variable, file or metadata service of AWS. Its requests go through `OutboundClient`, whose rules for proxies
 * and authorities hold for all outside services, and which follows no redirect.
 */

import { createHash } from "node:crypto";
import { Readable } from "node:stream";
import { S3Client } from "@aws-sdk/client-s3";
import type { S3Access } from "../../../core/state-machine/model/disks/schedule-record.ts";
import { OutboundClient } from "../../../base/os/outbound-client.ts";
import { S3Refusal } from "./s3-failure.ts";

/** The part of the SDK's `HttpRequest` that S3 uses. The path is encoded. */
interface SdkRequest {
  readonly method: string;
  readonly path: string;
  readonly query: Readonly<Record<string, string | null>>;
  readonly headers: Record<string, string>;
  readonly body?: string | Uint8Array;
}

const requestMs = 600_000;

/** `onDate` gets the time of each answer by the clock of the server. */
export function createS3Client(access: S3Access, onDate: (timeMs: number) => void): S3Client {
  const outbound = new OutboundClient();
  const client = new S3Client({
    endpoint: access.endpoint,
    // The SDK has rules for the names of regions and buckets at AWS. Other servers choose theirs freely.
    region: "us-east-1",
    endpointProvider: ({ Bucket }) => ({
      url: new URL(`${access.endpoint}/${Bucket}`),
      properties: { authSchemes: [{ name: "sigv4", signingName: "s3", signingRegion: access.region, properties: {} }] },
    }),
    credentials: { accessKeyId: access.accessKey, secretAccessKey: access.secretKey },
    requestHandler: { handle: (request: SdkRequest) => exchange(outbound, access.endpoint, request, onDate) },
    // The SDK counts attempts. `S3Bucket.ask` repeats a request for a time, and says that it waits.
    maxAttempts: 1,
    retryMode: "standard",
    defaultsMode: "standard",
    forcePathStyle: true,
    useArnRegion: false,
    useFipsEndpoint: false,
    useDualstackEndpoint: false,
    disableS3ExpressSessionAuth: true,
    disableClockSkewCorrection: false,
    expectContinueHeader: false,
    authSchemePreference: [],
    sigv4aSigningRegionSet: [],
    userAgentAppId: "blixard",
    defaultUserAgentProvider: async () => [],
    requestChecksumCalculation: "WHEN_REQUIRED",
    responseChecksumValidation: "WHEN_REQUIRED",
  });
  client.middlewareStack.remove("recursionDetectionMiddleware");
  client.middlewareStack.add(
    (next) => (args) => {
      useMd5(args.request as SdkRequest);
      return next(args);
    },
    { step: "build", priority: "low" },
  );
  return client;
}

/** Buckets with Object Lock demand a checksum, and all servers know only MD5. The signature covers it. */
function useMd5({ method, headers, body }: SdkRequest): void {
  for (const name of Object.keys(headers)) if (/^x-amz-(?:sdk-)?checksum-/.test(name)) delete headers[name];
  if (method !== "PUT" || body === undefined) return;
  headers["content-md5"] = createHash("md5").update(body).digest("base64");
  if (typeof body !== "string") headers["x-amz-content-sha256"] = "UNSIGNED-PAYLOAD";
}

/** Reads each answer to its end, so that a broken connection counts as a failure of the request. */
async function exchange(outbound: OutboundClient, origin: string, request: SdkRequest, onDate: (ms: number) => void) {
  const { method, path, query, body } = request;
  const pairs = Object.entries(query).map(([name, value]) => `${name}=${encodeURIComponent(value ?? "")}`);
  const url = new URL(`${origin}${path}${pairs.length === 0 ? "" : "?"}${pairs.join("&")}`);
  const headers = Object.fromEntries(Object.entries(request.headers).map(([name, it]) => [name.toLowerCase(), it]));
  const answer = await outbound.request(url, { method, headers, body, signal: AbortSignal.timeout(requestMs) });
  const content = Buffer.from(await answer.body.arrayBuffer());
  // The SDK would follow any date that it sees, also the wrong one of a proxy.
  const { date, ...received } = answer.headers;
  const dateMs = Date.parse(String(date));
  if (!Number.isNaN(dateMs)) onDate(dateMs);
  const { statusCode } = answer;
  if (statusCode >= 300) throw new S3Refusal(statusCode, content.toString(), dateMs);
  if (statusCode === 200 && method !== "HEAD" && !("range" in headers)) checkXml(content.toString(), request);
  return { response: { statusCode, headers: received, body: Readable.from(content) } };
}

/** The SDK takes most of these answers for an empty list, or for a success. */
function checkXml(text: string, { method, query }: SdkRequest): void {
  // S3 sends the status of a long request before its outcome is known, so the body may be an error, or be missing.
  if (/^\s*(?:<\?xml[^>]*>\s*)?<Error[\s>]/.test(text)) throw new S3Refusal(200, text);
  if (["GET", "POST"].includes(method) && !/(?:<\/\w+|\/)>\s*$/.test(text)) throw new Error("the answer is incomplete");
  // A server without versions may answer with an ordinary list.
  if ("versions" in query && text.includes("<Contents>")) throw new S3Refusal(501, "");
}
