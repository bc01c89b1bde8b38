/** Runs `trace export` and `trace check-export`. */

import { existsSync, statSync } from "node:fs";
import type { Answer } from "../cli/terminal/answer.ts";
import { notify } from "../cli/terminal/output.ts";
import { UserError } from "../base/errors.ts";
import { runToExport } from "../trace/cluster-runs.ts";
import { readExport } from "../audit/export-reader.ts";
import { type Evidence, writeEvidence } from "../trace/evidence.ts";
import { openRun } from "../trace/merge.ts";
import { Unpacking } from "../trace/unpack.ts";
import { exportTla } from "../verify/tla-export.ts";
import type { FetchedTraces } from "./fetched-traces.ts";

export interface ExportOptions extends FetchedTraces {
  readonly specDirectory: string;
  readonly allowTorn: boolean;
  readonly group?: string | undefined;
  readonly redact: boolean;
  readonly tla?: string | undefined;
  readonly audit?: string | undefined;
}

export async function exportTrace(options: ExportOptions): Promise<Answer> {
  return options.tla === undefined ? exportEvidence(options) : exportForTlc(options, options.tla);
}

async function exportForTlc(options: ExportOptions, directory: string): Promise<Answer> {
  const { paths, specDirectory, allowTorn, group, lastClock = Infinity } = options;
  const groups = await exportTla({
    paths,
    directory,
    specDirectory,
    allowTorn,
    lastClock,
    warn: notify,
    ...(group === undefined ? {} : { group }),
  });
  return {
    json: { ok: true, groups },
    text: () =>
      groups
        .map((one) => `group ${one.group}: ${one.lines} lines in ${one.directory}; its README.md says how to run TLC`)
        .join("\n"),
  };
}

function exportEvidence(options: ExportOptions): Answer {
  const { paths, allowTorn, group, redact, audit = "", lastClock = Infinity } = options;
  const run = runToExport(paths);
  if (existsSync(audit)) throw new UserError("ALREADY_EXISTS", `${audit} exists already`, { next: "Name a new file." });
  const { lines } = openRun(run, { schema: true, allowTorn, lastClock, warn: notify });
  return answerOf(
    writeEvidence(audit, lines, { group, redact }),
    `written to ${audit}. Keep the hash in another place: it covers the whole file`,
  );
}

export function checkExport(path: string, unpack: string | undefined): Answer {
  if (!existsSync(path))
    throw new UserError("NOT_FOUND", `there is no file ${path}`, {
      next: "Name a file that `trace export --audit` wrote.",
    });
  if (statSync(path).isDirectory())
    throw new UserError("INVALID_ARGUMENT", `${path} is a directory, not an export`, {
      next: "Name a file that `trace export --audit` wrote. `blixard verify` checks directories of traces.",
    });
  const unpacking = unpack === undefined ? undefined : new Unpacking(unpack);
  const { lines, hash, head } = readExport(path, {
    onRecord: (record) => record.kind === "line" && unpacking?.add(record.body),
  });
  const evidence = { lines, hash, redacted: head.redacted };
  unpacking?.finish();
  const where = unpack === undefined ? "" : `; the traces are in ${unpack}, for \`blixard verify\``;
  return answerOf(
    evidence,
    `every hash, every line and the count are right${where}. Compare the hash with the one that was kept elsewhere`,
  );
}

function answerOf(evidence: Evidence, what: string): Answer {
  const { lines, hash, redacted } = evidence;
  return {
    json: { ok: true, ...evidence },
    text: () => `${lines} lines${redacted ? ", names redacted" : ""}: ${what}.\nsha256 ${hash}`,
  };
}
