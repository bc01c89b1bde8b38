/**
 * The program that lists the target of a schedule for a daemon, or restores one of its files
 * (`daemon/worker/backups/target-process.ts`). Its argument is the address of the daemon.
 */

import { createInterface } from "node:readline";
import { exitStatus, UserError } from "../../base/errors.ts";
import { systemErrorOf, userErrorOf } from "../session/user-error.ts";
import { logUnexpectedErrors } from "../../base/os/expected-errors.ts";
import { surviveLostFiles } from "../../base/os/lost-files.ts";
import { notify, sendJson, sendToLog } from "./program-output.ts";
import type { TargetLine, TargetTask } from "../../core/retention/target-task.ts";
import { listTarget, restoreFromTarget } from "./target-reading.ts";
import { ProgressLines } from "../session/progress.ts";
import { programSession } from "./program-session.ts";

const send: (line: TargetLine) => Promise<void> = sendJson;

class SentProgress extends ProgressLines {
  #sent = "";

  override show(step: string, state: string): void {
    const text = `${step}: ${state}`;
    // The daemon takes stderr as a sign of life, also while the percentage stays the same.
    super.show(step, state);
    if (text !== this.#sent) void send({ kind: "progress", text: (this.#sent = text) });
  }
}

// The daemon holds the other end of stdin, which is closed however it ends.
const input = createInterface(process.stdin).once("close", () => process.exit(exitStatus.failed));
const lines = input[Symbol.asyncIterator]();

async function carryOut({ restore, presentTags, ordered, ...target }: TargetTask): Promise<TargetLine> {
  if (restore === undefined) return { kind: "files", files: await listTarget(target, presentTags, ordered) };
  const result = await restoreFromTarget(target, restore, {
    daemon: programSession(restore.author),
    progress: new SentProgress(notify),
    async permit({ uuid, spec, schedule, owner, takenMs }, wanted) {
      const origin = { clusterId: schedule?.clusterId, projectId: owner?.projectId, takenMs };
      await send({ kind: "asks", uuid, spec, wanted, ...origin });
      if ((await lines.next()).done === true) throw new UserError("FAILED", "the daemon has not allowed the restore");
    },
  });
  return { kind: "restored", ...result };
}

function failureOf(thrown: unknown): TargetLine {
  const { code, message, place, phrase } =
    userErrorOf(thrown) ?? systemErrorOf(thrown) ?? new UserError("FAILED", String(thrown));
  return { kind: "failed", code, message, phrase, next: place.next };
}

logUnexpectedErrors(sendToLog);
surviveLostFiles();
await send(await carryOut(JSON.parse((await lines.next()).value as string) as TargetTask).catch(failureOf));
process.exit(0);
