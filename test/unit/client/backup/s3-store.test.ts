/** The rules and failures of S3 services (row D10). */

import { execFile, execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test, vi } from "vitest";
import { partBytesFor, S3Store } from "../../../../src/client/backup/s3/s3-store.ts";
import { S3Bucket } from "../../../../src/client/backup/s3/s3-bucket.ts";
import { extendLock, listVersions } from "../../../../src/client/backup/s3/s3-versions.ts";
import { skipWithout } from "../../../optional-programs.ts";
import { sampleBytes } from "../../../seeds.ts";
import { refusal, type Step, StrictS3 } from "./strict-s3.ts";

const mib = 2 ** 20;
const path = "s3://bucket/folder/file";

async function start(isUnattended = false) {
  const server = new StrictS3();
  let nowMs = 0;
  const clock = { now: () => nowMs, sleep: async (pauseMs: number) => void (nowMs += pauseMs) };
  const waits: string[] = [];
  const store = new S3Store(path, await server.start(), { clock, isUnattended, onWait: (line) => waits.push(line) });
  const upload = async (...pieces: readonly Buffer[]): Promise<boolean> => {
    const draft = await store.create(path, false);
    for (const piece of pieces) await draft.append(piece);
    await draft.publish(async () => {}).finally(() => draft.close());
    return server.objects.get("folder/file")?.equals(Buffer.concat(pieces)) === true;
  };
  const failOnce = (failing: Step, instead: StrictS3["intercept"]): void => {
    let count = 0;
    server.intercept = (step, proceed) => (step === failing && count++ === 0 ? instead(step, proceed) : proceed());
  };
  return { server, store, clock, waits, upload, failOnce };
}

const small = Buffer.from("content");

test("parts have a checksum and one size, which suffices for the largest possible file", async () => {
  const { upload } = await start();
  expect(await upload(...[5, 4, 3, 6].map((size) => sampleBytes(size * mib + size)))).toBe(true);
  expect([0, 2 ** 40, 2 ** 46].map((bytes) => partBytesFor(bytes) / mib)).toEqual([8, 105, 512]);
});

test.for([
  ["part", refusal(400, "RequestTimeout")],
  ["part", refusal(429, "TooManyRequests")],
  ["begin", refusal(200, "InternalError")],
  ["complete", refusal(200, "InternalError")],
  ["complete", [200, '<?xml version="1.0"?>\n  ']],
] as const)("the step %s is repeated after %j", async ([step, reply]) => {
  const { upload, failOnce } = await start();
  failOnce(step, () => reply);
  expect(await upload(small)).toBe(true);
});

test("an upload is complete although the answer to its last request was lost", async () => {
  const { upload, failOnce } = await start();
  failOnce("complete", (_step, proceed) => (proceed(), refusal(504, "GatewayTimeout")));
  expect(await upload(small)).toBe(true);
});

test("a lasting error in an answer with status 200 is neither a file nor an empty list", async () => {
  const { upload, store, failOnce } = await start();
  failOnce("complete", () => refusal(200, "InvalidPart"));
  await expect(upload(small)).rejects.toThrow("status 200 (InvalidPart)");
  failOnce("list", () => refusal(200, "AccessDenied"));
  await expect(store.list("s3://bucket/folder")).rejects.toThrow("status 200 (AccessDenied)");
});

test("a busy server gets ten minutes", async () => {
  const { server, upload, clock, waits } = await start();
  const busyUntil = (endMs: number): void => {
    server.intercept = (step, proceed) =>
      step === "part" && clock.now() < endMs ? refusal(503, "SlowDown") : proceed();
  };
  busyUntil(540_000);
  expect(await upload(small)).toBe(true);
  expect(waits.at(-1)).toContain("status 503 (SlowDown)");
  busyUntil(Infinity);
  await expect(upload(small)).rejects.toMatchObject({ code: "UNREACHABLE" });
  expect(clock.now()).toBeLessThanOrEqual(1_200_000);
});

test.for([
  [false, 0],
  [true, 9],
] as const)("at the first contact only an unattended backup waits for minutes: %s", async ([isUnattended, minutes]) => {
  const { server, store, clock } = await start(isUnattended);
  server.intercept = () => refusal(503, "SlowDown");
  await expect(store.list("s3://bucket/folder")).rejects.toMatchObject({ code: "UNREACHABLE" });
  expect(Math.floor(clock.now() / 60_000)).toBe(minutes);
});

test("a lock differs from a missing right", async () => {
  const { store, failOnce } = await start();
  failOnce("delete", () => refusal(403, "AccessDenied", "Access Denied because object protected by object lock."));
  expect(await store.remove(path)).toBe("locked");
  failOnce("delete", () => refusal(400, "InvalidRequest", "Object is WORM protected and cannot be overwritten"));
  expect(await store.remove(path)).toBe("locked");
  failOnce("delete", () => refusal(403, "AccessDenied", "Access Denied"));
  await expect(store.remove(path)).rejects.toThrow("status 403 (AccessDenied)");
});

test("a certificate is trusted if the system trusts its authority", async (context) => {
  skipWithout(context, "openssl");
  const directory = mkdtempSync(join(tmpdir(), "blixard-s3-"));
  onTestFinished(() => (rmSync(directory, { recursive: true }), void vi.unstubAllEnvs()));
  const key = join(directory, "key.pem");
  const cert = join(directory, "cert.pem");
  const flags = "req -x509 -newkey ed25519 -nodes -subj /CN=s3 -days 1 -addext subjectAltName=IP:127.0.0.1";
  execFileSync("openssl", [...flags.split(" "), "-keyout", key, "-out", cert], { stdio: "ignore" });
  const access = await new StrictS3().start({ key: readFileSync(key), cert: readFileSync(cert) });
  const list = () => new S3Store(path, access).list("s3://bucket/folder");
  await expect(list()).rejects.toThrow("its certificate is not trusted");
  vi.stubEnv("SSL_CERT_FILE", cert);
  expect(await list()).toEqual([]);
});

test("a list has all its pages, and one that is cut off without a next page is none", async () => {
  const { server, store } = await start();
  server.pageEntries = 2;
  const names = ["a", "b", "c", "007", "e"];
  for (const name of names) server.objects.set(`folder/${name}`, small);
  expect((await store.list("s3://bucket/folder")).map(({ name }) => name)).toEqual(names);
  server.intercept = () => [200, "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>"];
  await expect(store.list("s3://bucket/folder")).rejects.toMatchObject({ code: "UNREACHABLE" });
});

test("a page that is no list, as that of a proxy, is no empty folder", async () => {
  const { server, store } = await start();
  server.intercept = () => [200, "<html><body>Please log in</body></html>"];
  await expect(store.list("s3://bucket/folder")).rejects.toMatchObject({ code: "UNREACHABLE" });
  expect(await listVersions(store.bucket, "s3://bucket/folder/").catch(() => null)).toBeNull();
});

test("an ordinary list in place of versions is no bucket without files", async () => {
  const { server, store } = await start();
  server.objects.set("folder/file", small);
  expect(await listVersions(store.bucket, "s3://bucket/folder/")).toBeNull();
});

test("a redirect is not followed", async () => {
  const { server, store } = await start();
  server.intercept = () => [307, "", { location: "/other" }];
  await expect(store.list("s3://bucket/folder")).rejects.toThrow("status 307");
  expect(server.requests).toHaveLength(1);
});

test("requests take the time of a server that refuses ours, with one warning", async () => {
  const { server, upload, waits } = await start();
  server.aheadMs = 2 * 3_600_000;
  expect(await upload(small)).toBe(true);
  expect(waits).toEqual([expect.stringContaining("correct the clock that is wrong")]);
  expect(server.requests).toHaveLength(4);
});

test.for(["us-east-1", "my_region", "fips-lab", "auto"])("a lock has MD5, and is signed for %s", async (region) => {
  const server = new StrictS3();
  const bucket = new S3Bucket(path, { ...(await server.start()), region });
  const xml = "<Mode>COMPLIANCE</Mode><RetainUntilDate>2030-01-01T00:00:00Z</RetainUntilDate>";
  server.intercept = () => [200, `<Retention>${xml}</Retention>`];
  const version = { path, id: "null", bytes: 1, receivedMs: 0, state: "current", ownMarkers: [] } as const;
  expect(await extendLock(bucket, version, Date.UTC(2030, 0))).toBe(Date.UTC(2030, 0));
  const { headers } = server.requests[0]!;
  expect(headers.authorization).toMatch(new RegExp(`/${region}/s3/aws4_request, SignedHeaders=.*content-md5`));
  expect(Object.keys(headers).join()).not.toContain("checksum");
});

test("the client reads no variable and no file of AWS", async () => {
  const server = new StrictS3();
  const program = `
    const { default: fs } = await import("node:fs/promises");
    const read = [];
    const readFile = fs.readFile;
    fs.readFile = (file, ...more) => (/aws.(config|credentials)/.test(file) && read.push(file), readFile(file, ...more));
    (await import("node:module")).syncBuiltinESMExports();
    // The SDK asks for three variables when it loads, none of which changes a request.
    const note = (env, name) => (/^_?(AWS|X_AMZN)_(?!LAMBDA_(NODEJS|BENCHMARK)|SDK_JS_NODE_VERSION)/.test(String(name)) && read.push(name), env[name]);
    process.env = new Proxy(process.env, { get: note, has: (env, name) => note(env, name) !== undefined });
    const { S3Store } = await import("${new URL("../../../../src/client/backup/s3/s3-store.ts", import.meta.url)}");
    const store = new S3Store("${path}", ${JSON.stringify(await server.start())});
    const draft = await store.create("${path}");
    await draft.append(Buffer.from("content"));
    await draft.publish(async () => (await store.open("${path}")).read(0, 7));
    await store.list("s3://bucket/folder");
    await store.remove("${path}");
    console.log(JSON.stringify([...new Set(read)]));`;
  // Should a later SDK ask for metadata, then only the server of this test.
  const env = { ...process.env, AWS_EC2_METADATA_SERVICE_ENDPOINT: (await server.start()).endpoint };
  const args = ["--input-type=module", "--eval", program];
  expect(await promisify(execFile)(process.execPath, args, { env, timeout: 60_000 })).toEqual({
    stdout: "[]\n",
    stderr: "",
  });
  expect(server.requests).toHaveLength(7);
});
