/** Runs `trace check-export`: checks an export, replays its traces against the specification, and may write a page. */

import { existsSync, mkdtempSync, readSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { readExport } from "../../audit/export-reader.ts";
import { ExportUnpacking } from "../../audit/export-unpacking.ts";
import { withFileSync } from "../../base/os/open-file.ts";
import { writeWholeSync } from "../../base/os/whole-file.ts";
import { conclusionOf, hasReportedViolation } from "./audit-page/conclusion.ts";
import { ExportSummary } from "./audit-page/export-summary.ts";
import type { Findings, SpecificationCheck } from "./audit-page/findings.ts";
import { pageBeginning, refusalPage, reportPage, unfinishedPage } from "./audit-page/report-page.ts";
import { checkUnpacked } from "./audit-page/specification-check.ts";
import { type CheckedExport, clusterForm } from "../../audit/records.ts";
import { parseFingerprint } from "../../audit/signature.ts";
import { exitStatus, UserError } from "../../base/errors.ts";
import type { Answer } from "../terminal/answer.ts";
import { notify } from "../terminal/output.ts";
import { detailOf, userErrorOf } from "../../client/session/user-error.ts";
import { printable } from "../../client/values/printable.ts";
import { compressedSuffix } from "../../trace/reading/trace-bytes.ts";
import { errorOf } from "../../checker/verify/check.ts";
import { unmetRequirements } from "../../checker/verify/required-invariants.ts";
import { checkedAnswer } from "./export-answers.ts";
import { Interruption } from "./interruption.ts";

export interface ExportReportOptions {
  /** Fingerprints of the authorities that the user trusts. */
  readonly signer?: readonly string[] | undefined;
  readonly unpack?: string | undefined;
  readonly html?: string | undefined;
  readonly replay: boolean;
  readonly specDirectory: string;
  /** The release of this program. */
  readonly release: string;
}

export interface ExportReport {
  readonly answer: Answer;
  readonly exit: number;
}

const secondsBetweenNotes = 10;

/** Throws if the export is refused, after it has written a page that says so. */
export async function reportExport(file: string, options: ExportReportOptions): Promise<ExportReport> {
  const { html, unpack, release, specDirectory } = options;
  const signers = (options.signer ?? []).map(parseFingerprint);
  requireFile(file);
  if (html !== undefined && !existsSync(dirname(html)))
    throw new UserError("NOT_FOUND", `there is no directory ${dirname(html)}`, {
      next: "Name another file with --html.",
    });
  const writePage = (page: () => string): void => void (html === undefined || writePageFile(html, page()));
  writePage(() => unfinishedPage(file));
  const temporary = mkdtempSync(join(tmpdir(), "blixard-export-"));
  let interruption: Interruption | undefined;
  try {
    const traces = unpack ?? join(temporary, "traces");
    const summary = new ExportSummary(join(temporary, "events.jsonl"));
    const compress = unpack === undefined || html !== undefined || file.endsWith(compressedSuffix);
    const unpacking = options.replay || unpack !== undefined ? new ExportUnpacking(traces, { compress }) : undefined;
    const checked = readAndUnpack(file, signers, unpacking, summary);
    summary.finish();
    if (!options.replay) return reportWithoutReplay({ checked, summary }, unpack);
    // Handle signals only from here on. Reading blocks the event loop, so a handler would have delayed Ctrl-C.
    interruption = new Interruption(undefined);
    const check = await checkWithProgress(traces, specDirectory, interruption.signal, checked.lines);
    const findings: Findings = { ...check, file, checked, summary, release, nowMs: Date.now() };
    writePage(() => reportPage(findings));
    return reportOf(findings, options);
  } catch (error) {
    if (interruption?.signal.aborted === true) return stoppedReport(interruption);
    const refusal = userErrorOf(error);
    if (refusal?.exit === exitStatus.verificationFailed) writePage(() => refusalPage(file, refusal));
    throw error;
  } finally {
    interruption?.end();
    rmSync(temporary, { recursive: true, force: true });
  }
}

function readAndUnpack(
  file: string,
  signers: readonly string[],
  unpacking: ExportUnpacking | undefined,
  summary: ExportSummary,
): CheckedExport {
  try {
    const checked = readExport(file, {
      signers,
      onRecord: (record) => {
        unpacking?.add(record);
        summary.add(record);
      },
    });
    unpacking?.finish();
    return checked;
  } catch (error) {
    // Remove the unpacked lines, so that `verify` cannot accept the lines of a refused export.
    unpacking?.discard();
    throw error;
  }
}

function checkWithProgress(
  traces: string,
  specDirectory: string,
  signal: AbortSignal,
  total: number,
): Promise<SpecificationCheck> {
  let noted = 0;
  return checkUnpacked(traces, {
    specDirectory,
    signal,
    onProgress: ({ lines, seconds }) => {
      if (seconds < noted + secondsBetweenNotes) return;
      noted = seconds;
      notify(`${lines} of ${total} lines are checked against the specification`);
    },
  });
}

function reportOf(findings: Findings, { html, unpack }: ExportReportOptions): ExportReport {
  const { checked, verdict, specification } = findings;
  const { title, sentence, reservations } = conclusionOf(findings);
  const error = errorOf(verdict) ?? unmetRequirements(verdict, [])[0]?.error ?? reportedError(findings);
  const check = {
    kind: verdict.kind,
    steps: verdict.steps,
    specification,
    isSameSpecification: checked.head.form === clusterForm ? checked.head.specification === specification : null,
    conclusion: `${title}. ${sentence}`,
    reservations: reservations.map(({ text }) => text),
  };
  const lines = [
    ...check.reservations.map((text) => `  ${text}`),
    ...(html === undefined ? [] : [`The page is ${html}.`]),
  ];
  return reportWith(checkedAnswer(checked, unpack), { html, check }, error, lines);
}

function reportWithoutReplay(read: Pick<Findings, "checked" | "summary">, unpack: string | undefined): ExportReport {
  const check = { kind: "skipped", conclusion: "The traces were not checked against the specification." };
  return reportWith(checkedAnswer(read.checked, unpack), { check }, reportedError(read), []);
}

function reportWith(
  ofFile: Answer,
  fields: { readonly html?: string | undefined; readonly check: { readonly conclusion: string } },
  error: UserError | undefined,
  more: readonly string[],
): ExportReport {
  const failure = error === undefined ? {} : { ok: false, error: detailOf(error) };
  const lines = [
    fields.check.conclusion,
    ...(error === undefined ? [] : [`  ${error.message} (${error.code})`]),
    ...more,
  ];
  const answer: Answer = {
    json: { ...(ofFile.json as object), ...fields, ...failure },
    text: (paint) => [ofFile.text(paint), "", ...lines.map(printable)].join("\n"),
  };
  return { answer, exit: error?.exit ?? exitStatus.ok };
}

function reportedError(read: Pick<Findings, "checked" | "summary">): UserError | undefined {
  if (!hasReportedViolation(read)) return undefined;
  return new UserError("INVARIANT_VIOLATED", "the cluster has reported a violation in the period of this export", {
    next: "Read about it on the page that --html writes.",
  });
}

function requireFile(path: string): void {
  if (!existsSync(path))
    throw new UserError("NOT_FOUND", `there is no file ${path}`, {
      next: "Name a file that `trace export --audit` wrote.",
    });
  if (statSync(path).isDirectory())
    throw new UserError("INVALID_ARGUMENT", `${path} is a directory, not an export`, {
      next: "Name a file that `trace export --audit` wrote. `blixard verify` checks directories of traces.",
    });
}

function stoppedReport(interruption: Interruption): ExportReport {
  const error = interruption.error("no verdict on the export");
  const answer = { json: { ok: false, error: detailOf(error) }, text: () => null, notes: [error.message] };
  return { answer, exit: interruption.exit };
}

/** Replaces a former page, but no other file: a typo must not destroy an export. */
function writePageFile(path: string, page: string): void {
  if (!isReplaceable(path))
    throw new UserError("ALREADY_EXISTS", `${path} exists already, and is not an HTML page`, {
      next: "Name a new file with --html.",
    });
  writeWholeSync(path, page);
}

function isReplaceable(path: string): boolean {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats === undefined) return true;
  if (!stats.isFile()) return false;
  const beginning = Buffer.alloc(pageBeginning.length);
  return withFileSync(
    path,
    "r",
    (descriptor) => readSync(descriptor, beginning) === 0 || beginning.toString().toLowerCase() === pageBeginning,
  );
}
