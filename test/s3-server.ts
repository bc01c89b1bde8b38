/** A real S3 server on loopback that checks signatures. Its buckets are the folders of a directory. */

import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "./system/support/eventually.ts";
import { freeAddress } from "./system/support/free-port.ts";

export const s3Key = { accessKey: "AKIDOFTHETEST4711", secretKey: "s3cr3t+of/the-bucket-0815" };

export interface S3Server {
  readonly endpoint: string;
  /** The directory of the bucket `backups`. */
  readonly bucket: string;
  readonly process: ChildProcess;
  stop(): Promise<void>;
}

/** Returns the reason to skip a test that needs the server, or null. */
export function missingS3Server(): string | null {
  const { stdout } = spawnSync("rclone", ["serve", "s3", "--help"], { encoding: "utf8" });
  return stdout?.includes("--auth-key") ? null : "rclone 1.65 or newer is not installed";
}

export async function startS3Server(directory: string): Promise<S3Server> {
  const address = await freeAddress();
  const root = join(directory, "s3");
  const bucket = join(root, "backups");
  mkdirSync(bucket, { recursive: true });
  const flags = ["--addr", address, "--auth-key", `${s3Key.accessKey},${s3Key.secretKey}`];
  const env = { PATH: process.env["PATH"], HOME: directory };
  const server = spawn("rclone", ["serve", "s3", ...flags, root], { cwd: directory, stdio: "ignore", env });
  const ended = once(server, "exit");
  const endpoint = `http://${address}`;
  await eventually(async () => (await fetch(endpoint)).text(), 60_000, "the S3 server answers");
  return { endpoint, bucket, process: server, stop: async () => void (server.kill("SIGKILL"), await ended) };
}
