/** Runs `trace export`. */

import { existsSync } from "node:fs";
import type { Answer } from "../terminal/answer.ts";
import { notify } from "../terminal/output.ts";
import type { DaemonSession } from "../../client/session/daemon-session.ts";
import { userErrorOf } from "../../client/session/user-error.ts";
import { UserError } from "../../base/errors.ts";
import { runToExport } from "../../trace/reading/cluster-runs.ts";
import { tracesForm, writeEvidence } from "../../trace/exports/evidence.ts";
import { type MergedTrace, openRun } from "../../trace/reading/merge.ts";
import { exportTla } from "../../checker/verify/tlc/tla-export.ts";
import { downloadExport } from "./audit-download.ts";
import { writtenAnswer } from "./export-answers.ts";
import { type FetchedTraces, withTraces } from "./fetched-traces.ts";
import { Interruption } from "./interruption.ts";

export interface ExportOptions {
  /** If empty, the traces come from the cluster. */
  readonly paths: readonly string[];
  readonly connect: () => DaemonSession;
  readonly timeoutMs: number | undefined;
  /** `fromMs` or `toMs` is 0 if the period is open at that end. */
  readonly period?: { readonly fromMs: number; readonly toMs: number } | undefined;
  readonly specDirectory: string;
  readonly allowTorn: boolean;
  readonly group?: string | undefined;
  readonly redact: boolean;
  readonly tla?: string | undefined;
  readonly audit?: string | undefined;
}

export async function exportTrace(options: ExportOptions): Promise<Answer> {
  const { paths, period, tla, audit = "" } = options;
  if (period !== undefined && (tla !== undefined || paths.length > 0))
    throw new UserError("INVALID_ARGUMENT", "only a cluster can export a period, because lines have no time of day", {
      next: "Use --from and --to with --audit, and without paths.",
    });
  if (tla !== undefined) return withTraces(paths, options, (traces) => exportForTlc({ ...options, ...traces }, tla));
  if (existsSync(audit)) throw new UserError("ALREADY_EXISTS", `${audit} exists already`, { next: "Name a new file." });
  if (paths.length > 0) return exportLines(options, audit, "only a cluster signs, and these lines come from files");
  try {
    return await exportCluster(options, audit);
  } catch (thrown) {
    const code = userErrorOf(thrown)?.code;
    if (code === "NOT_INITIALIZED" && period === undefined)
      return exportLines(options, audit, "the daemon is not in a cluster");
    throw thrown;
  }
}

async function exportForTlc(options: ExportOptions & FetchedTraces, directory: string): Promise<Answer> {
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

async function exportCluster(options: ExportOptions, path: string): Promise<Answer> {
  const { period = { fromMs: 0, toMs: 0 }, redact, group = "" } = options;
  const session = options.connect();
  const interruption = new Interruption(options.timeoutMs);
  try {
    const written = await downloadExport(session, { ...period, redact, group }, path, interruption.signal);
    return writtenAnswer(written, path, "the cluster has no keys; see `blixard cluster secure`");
  } catch (error) {
    throw interruption.signal.aborted ? interruption.error(`${path} was not written`) : error;
  } finally {
    interruption.end();
    session.close();
  }
}

function exportLines(options: ExportOptions, path: string, whyUnsigned: string): Promise<Answer> {
  const { allowTorn, group, redact } = options;
  return withTraces(options.paths, options, ({ paths, lastClock = Infinity }) => {
    const merged = openRun(runToExport(paths), { schema: true, allowTorn, lastClock, warn: notify });
    requireComplete(merged);
    const { lines, hash } = writeEvidence(path, merged.lines, { group, redact });
    const head = { form: tracesForm, redacted: redact, group: group ?? null } as const;
    return writtenAnswer(
      { head, lines, events: 0, gaps: 0, acknowledgements: 0, hash, signer: null },
      path,
      whyUnsigned,
    );
  });
}

/** Throws if lines are missing, because an export of trace files can record neither a checkpoint nor gaps. */
function requireComplete({ nodes, gaps }: MergedTrace): void {
  const hasGap = (id: string): boolean => gaps.some(({ node, toSeq }) => node === id && toSeq !== null);
  const incomplete = nodes.find(({ node, startsAfter }) => startsAfter > 0 || hasGap(node));
  if (incomplete === undefined) return;
  throw new UserError("TRACE_GAP", `lines of ${incomplete.name} are missing, and an export of lines cannot say so`, {
    next: "Let a cluster of this release make the export: name it with --addr or --context, and give no paths.",
  });
}
