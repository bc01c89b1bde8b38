/** Runs `cluster validate`: gives the checks their files and their terminal, and handles Ctrl-C. */

import { accessSync, constants, existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { backUpVm } from "../../client/backup/vm-backup.ts";
import { createFromArchive } from "../../client/backup/vm-restore.ts";
import { UserError, exitStatus } from "../../base/errors.ts";
import { hangMs } from "../../base/time-limits.ts";
import { notify, print } from "../terminal/output.ts";
import { eraseProgress, validationAnswer, validationProgress } from "../views/cluster/validation-view.ts";
import { DaemonSession } from "../../client/session/daemon-session.ts";
import { detailOf } from "../../client/session/user-error.ts";
import type { TemporaryBackup } from "../../client/validation/restore-checks.ts";
import { overallOutcome } from "../../client/validation/results.ts";
import { attempt, ValidationRun } from "../../client/validation/validation-run.ts";
import { validate, type ValidationOptions } from "../../client/validation/validation.ts";
import { Interruption } from "./interruption.ts";
import { reportContents, writeReport } from "./validation-report.ts";
import { checkRecentTraces } from "./validation-traces.ts";

interface CommandOptions extends Pick<ValidationOptions, "worker" | "cutsPower"> {
  readonly connect: () => DaemonSession;
  readonly specDirectory: string;
  readonly report: string | undefined;
  readonly json: boolean;
  readonly timeoutMs: number | undefined;
}

const exits = {
  passed: exitStatus.ok,
  warning: exitStatus.ok,
  incomplete: exitStatus.outcomeUnknown,
  failed: exitStatus.failed,
} as const;

/** Resolves to the exit status. */
export async function runValidation(options: CommandOptions): Promise<number> {
  if (options.report !== undefined) requireNewFile(options.report);
  const connect = (): DaemonSession => patientSession(options.connect());
  const daemon = connect();
  const scratch = mkdtempSync(join(tmpdir(), "blixard-validate-"));
  const interruption = new Interruption(options.timeoutMs);
  try {
    const run = new ValidationRun(daemon, validationProgress(), interruption.signal);
    return await validateAndReport(run, { ...options, connect }, scratch, interruption.signal);
  } catch (thrown) {
    if (!interruption.signal.aborted) throw thrown;
    const error = interruption.error(
      `the validation was interrupted${options.cutsPower ? "; do not cut the power" : ""}`,
    );
    if (interruption.exit === error.exit) throw error;
    await print(
      { json: { ok: false, error: detailOf(error) }, text: () => null, notes: [error.message] },
      options.json,
    );
    return interruption.exit;
  } finally {
    interruption.end();
    daemon.close();
    rmSync(scratch, { recursive: true, force: true, maxRetries: 3 });
  }
}

async function validateAndReport(
  run: ValidationRun,
  options: CommandOptions,
  scratch: string,
  signal: AbortSignal,
): Promise<number> {
  const { daemon } = run;
  const startMs = performance.now();
  const { timeMs: fromMs } = await daemon.read((client, call) => client.cluster.probeNode({}, call));
  const checkTraces = () => checkRecentTraces({ ...options, fromMs, signal: run.signal });
  const backup = backupIn(daemon, join(scratch, "backup"));
  const error = await attempt(validate(run, { ...options, backup, checkTraces })).finally(eraseProgress);
  const answer = validationAnswer(run.results, Math.round(performance.now() - startMs));
  // Write the report even if the validation ended with an error, because it is most useful then.
  if (options.report !== undefined) {
    const results =
      error instanceof UserError ? { ok: false, error: detailOf(error), checks: run.results } : (answer.json as object);
    const missing = await writeReport(options.report, { daemon, results, fromMs, scratch, signal, silent: run.silent });
    for (const line of [`The report is ${options.report}. ${reportContents}`, ...missing]) notify(line);
  }
  if (error instanceof UserError) throw error;
  await print(answer, options.json);
  return exits[overallOutcome(run.results)];
}

/** The test guests make a small machine busy, so a request may take much longer than usual. */
function patientSession({ address, connection }: DaemonSession): DaemonSession {
  return new DaemonSession({ address, timeoutMs: null, requestMs: hangMs / 2, notify() {}, connect: () => connection });
}

function requireNewFile(path: string): void {
  if (path === "" || existsSync(path))
    throw new UserError(
      "ALREADY_EXISTS",
      `the report cannot be written to ${JSON.stringify(path)}: it needs a new file`,
      { next: "Name another file with --report." },
    );
  accessSync(`${dirname(path)}/`, constants.W_OK);
}

function backupIn(daemon: DaemonSession, path: string): TemporaryBackup {
  return {
    write: async (vm) => void (await backUpVm(daemon, { vm, path })),
    async restore(name, node) {
      const { created } = await createFromArchive(daemon, () => daemon, path, { name, node, start: true, wait: false });
      if (created.vm === null) throw new UserError("NOT_FOUND", `the restored VM ${name} was deleted`);
      return created.vm;
    },
  };
}
