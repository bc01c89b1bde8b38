/**
 * The program that writes one export for a daemon (`daemon/services/traces/audit-process.ts`). Its argument is the
 * address. `audit/export-job.ts` describes its input and output.
 */

import { once } from "node:events";
import { rmSync, statfsSync } from "node:fs";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import type { ExportJob, ExportNote } from "../../audit/export-job.ts";
import { exportText } from "../../audit/export-writer.ts";
import { exitStatus, UserError } from "../../base/errors.ts";
import { DaemonSession, unattendedRequestMs } from "../../client/session/daemon-session.ts";
import { systemErrorOf, userErrorOf } from "../../client/session/user-error.ts";
import { formatBytes } from "../../client/values/size.ts";
import { withExportContent } from "./audit-content.ts";
import { attachToDaemon } from "./daemon-check.ts";

/** A daemon stops when its disk is full. So the copies leave this share of the disk free, up to `mostBytes`. */
const reserve = { share: 0.05, mostBytes: 2 ** 30 };
const spaceCheckMs = 100;

function send(note: ExportNote): void {
  process.stderr.write(`${JSON.stringify(note)}\n`);
}

function fail(thrown: unknown): never {
  const error = userErrorOf(thrown) ?? systemErrorOf(thrown);
  if (error === null) throw thrown;
  const { next } = error.place;
  send({ kind: "failure", code: error.code, message: error.message, ...(next !== undefined && { next }) });
  process.exit(exitStatus.failed);
}

function checkSpace(directory: string): void {
  const { bavail, blocks, bsize } = statfsSync(directory);
  if (bavail * bsize >= Math.min(reserve.mostBytes, reserve.share * blocks * bsize)) return;
  const message = `the export was stopped, because only ${formatBytes(bavail * bsize)} are free for its copies in ${directory}`;
  fail(new UserError("DISK_FULL", message, { next: "Export a shorter period, or ask another member with --addr." }));
}

const [line] = (await once(createInterface(process.stdin), "line")) as [string];
const job = JSON.parse(line) as ExportJob;
// Exit with a failure if stdin closes early, because the daemon signs the export after exit status 0.
process.stdin.once("close", () => process.exit(exitStatus.failed));
attachToDaemon();
// The temporary directory of the machine may be in memory.
process.env["TMPDIR"] = job.directory;
process.once("exit", () => rmSync(job.directory, { recursive: true, force: true }));
const spaceCheck = setInterval(() => checkSpace(job.directory), spaceCheckMs);

const address = process.argv[2] ?? "";
const connect = (): DaemonSession =>
  new DaemonSession({ address, timeoutMs: null, requestMs: unattendedRequestMs, notify: () => {} });
const warn = (text: string): void => send({ kind: "warning", text });
await withExportContent(job, { connect, warn }, (content) => {
  clearInterval(spaceCheck);
  return pipeline(Readable.from(exportText(content)), process.stdout);
}).catch(fail);
process.exit(exitStatus.ok);
