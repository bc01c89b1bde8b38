/** The key of a schedule that a file encrypts without naming one. It must never end up in the log of a job. */

import { existsSync } from "node:fs";
import { flag, withFlags } from "../../base/flagged-text.ts";
import { UserError } from "../../base/errors.ts";
import { BackupKey } from "../../base/os/backup-key.ts";
import { readBoundedFile, smallFileMib } from "../../base/os/bounded-file.ts";
import { writeWholeSync } from "../../base/os/whole-file.ts";
import type { ClusterPlan } from "./cluster-plan.ts";
import { titleOfItem } from "./planned-change.ts";

const keyless = ({ schedules }: ClusterPlan) => schedules.find(({ makesKey }) => makesKey === true);

/** Throws if the plan would print a new key where no person reads it. */
export function requireKeyReader(plan: ClusterPlan, keyFile: string | undefined, isTerminal: boolean): void {
  const change = keyless(plan);
  if (change === undefined || keyFile !== undefined || isTerminal) return;
  const why = `${titleOfItem(change)}: its new recovery key would be printed into a log`;
  throw new UserError("INVALID_ARGUMENT", why, {
    next: withFlags`Nothing was changed. Add recovery-key below \`secrets\`, give ${flag("new-key-file")}, or use a terminal.`,
  });
}

/** Stores a new key before the cluster gets it. The key of an existing file is used, so a repeated run loses none. */
export function keyInFile(plan: ClusterPlan, path: string | undefined): BackupKey | undefined {
  if (path === undefined || keyless(plan) === undefined) return undefined;
  if (!existsSync(path)) writeWholeSync(path, `${BackupKey.random().recoveryKey}\n`);
  return BackupKey.ofFile(readBoundedFile(path, smallFileMib), path);
}
