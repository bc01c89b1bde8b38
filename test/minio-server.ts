/** MinIO on loopback: a real S3 server with versions and Object Lock. */

import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingHttpHeaders, request as sendRequest } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type ListObject, S3mini } from "s3mini";
import { onTestFinished } from "vitest";
import type { S3Access } from "../src/core/state-machine/model/disks/schedule-record.ts";
import { s3Key } from "./s3-server.ts";
import { eventually } from "./system/support/eventually.ts";
import { freeAddress } from "./system/support/free-port.ts";

export interface Minio {
  readonly access: S3Access;
  createBucket(name: string, kind?: "locked" | "versioned"): Promise<TestBucket>;
  stop(): Promise<void>;
}

export async function startMinio(directory: string): Promise<Minio> {
  const address = await freeAddress();
  const env = {
    PATH: process.env["PATH"],
    HOME: directory,
    MINIO_UPDATE: "off",
    MINIO_BROWSER: "off",
    MINIO_ROOT_USER: s3Key.accessKey,
    MINIO_ROOT_PASSWORD: s3Key.secretKey,
  };
  const flags = ["server", "--quiet", "--address", address, join(directory, "minio")];
  const server = spawn("minio", flags, { cwd: directory, stdio: "ignore", env });
  const ended = once(server, "exit");
  const access = { endpoint: `http://${address}`, region: "us-east-1", ...s3Key };
  await eventually(async () => (await fetch(`${access.endpoint}/minio/health/cluster`)).ok, 60_000, "MinIO is ready");
  return {
    access,
    async createBucket(name, kind = "locked") {
      const bucket = new TestBucket(name, access);
      await bucket.send("PUT", "", { headers: { "x-amz-bucket-object-lock-enabled": String(kind === "locked") } });
      await bucket.client.setBucketVersioning("Enabled");
      return bucket;
    },
    stop: async () => void (server.kill("SIGKILL"), await ended),
  };
}

/** A client with the key of the schedules. It shares no code with their stores. */
export class TestBucket {
  readonly client: S3mini;

  constructor(name: string, { endpoint, region, accessKey: accessKeyId, secretKey: secretAccessKey }: S3Access) {
    this.client = new S3mini({ accessKeyId, secretAccessKey, region, endpoint: `${endpoint}/${name}` });
  }

  send(method: string, key: string, options: object): Promise<Response> {
    return this.client["_signedRequest"](method, key, options);
  }

  async currentKeys(): Promise<readonly string[]> {
    return (await this.client.listObjects())!.map(({ Key }) => Key);
  }

  /** Includes the delete markers. */
  async versions(): Promise<readonly ListObject[]> {
    return (await this.client.listObjects("/", "", undefined, { versions: true }))!;
  }

  /** Returns the end of the lock of a version, or 0. */
  async lockOf({ Key, VersionId: versionId }: ListObject): Promise<number> {
    const { headers } = await this.send("HEAD", Key, { query: { versionId } });
    const isFirm = headers.get("x-amz-object-lock-mode") === "COMPLIANCE";
    return isFirm ? Date.parse(headers.get("x-amz-object-lock-retain-until-date")!) : 0;
  }

  async lock({ Key, VersionId: versionId }: ListObject, untilMs: number): Promise<void> {
    const until = new Date(untilMs).toISOString();
    const body = `<Retention><Mode>COMPLIANCE</Mode><RetainUntilDate>${until}</RetainUntilDate></Retention>`;
    const headers = { "content-md5": createHash("md5").update(body).digest("base64") };
    await this.send("PUT", Key, { query: { retention: "", versionId }, body, headers });
  }
}

export type Answer = readonly [status: number, code?: string];

/** Returns the endpoint of a proxy before the server, which answers some requests itself. It ends with the test. */
export async function proxyBefore(
  { access }: Minio,
  answerOf: (method: string, query: URLSearchParams, headers: IncomingHttpHeaders) => Answer | false,
  /** Changes each list of versions, and keeps its length. */
  relist?: (xml: string) => string,
): Promise<string> {
  const proxy = createServer((request, response) => {
    const { method = "", headers } = request;
    const url = new URL(request.url ?? "", access.endpoint);
    const answer = answerOf(method, url.searchParams, headers);
    if (answer === false)
      return void request.pipe(
        sendRequest(url, { method, headers }, async (real) => {
          response.writeHead(real.statusCode!, real.headers);
          if (relist !== undefined && url.searchParams.has("versions")) response.end(relist(await text(real)));
          else real.pipe(response);
        }),
      );
    const [status, code] = answer;
    request.resume().once("end", () => response.writeHead(status).end(code && `<Error><Code>${code}</Code></Error>`));
  }).listen(0, "127.0.0.1");
  await once(proxy, "listening");
  onTestFinished(() => proxy.close().closeAllConnections());
  return `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
}
