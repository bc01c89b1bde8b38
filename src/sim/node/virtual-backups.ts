/**
 * Scheduled backups on a simulated node. The loop, the backup slots, the choice of expired files and the times of
 * verification are those of the daemon. The backup process takes the steps of `client/backup/scheduled-backup.ts` in
 * the same order, on files without content. It boots no copy.
 */

import { UserError } from "../../base/errors.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import { type BackupJob, type BackupOutcome, reportable } from "../../core/retention/job.ts";
import { expiredFiles } from "../../core/retention/retention.ts";
import { TimeZone } from "../../core/retention/time-zone.ts";
import { continuesChain, readsWholeChain } from "../../core/retention/weekly-work.ts";
import { BackupLoop, type RunningBackup } from "../../core/loops/backup-loop.ts";
import type { LogRequests } from "../../core/loops/log-requests.ts";
import { run, type Task, wait } from "../../core/loops/task.ts";
import type { BackupTarget, TargetFile } from "../world/backup-target.ts";
import type { SimulatedNode } from "./node.ts";
import { shellPorts } from "./shell-ports.ts";
import { pending } from "./virtual-timers.ts";

type Job = Omit<BackupJob, "dataDir">;

/** Shorter than in the daemon, so that whole chains expire in a short run. */
const longestChain = 3;
const confirmMs = 3_000;

export function startBackups(node: SimulatedNode, groupMember: GroupMember, target: BackupTarget): void {
  const ports = shellPorts(node, "backup");
  const loop = new BackupLoop({
    ...ports,
    groupMember,
    identity: { epoch: 1 },
    mayRun: () => node.parts?.leases?.mayRun() ?? true,
    wallClock: () => node.clock.wallMs(),
    begin: (job) => new VirtualSlot({ node, groupMember, requests: ports.requests, target }, job),
  });
  ports.timers.every(100, () => loop.maintain());
}

interface SlotParts {
  readonly node: SimulatedNode;
  readonly groupMember: GroupMember;
  readonly requests: LogRequests;
  readonly target: BackupTarget;
}

class VirtualSlot implements RunningBackup {
  outcome: BackupOutcome | null = null;
  readonly #parts: SlotParts;
  readonly #job: Job;
  #isKilled = false;

  constructor(parts: SlotParts, job: Job) {
    this.#parts = parts;
    this.#job = job;
    const failed = (error: unknown): void => {
      if (!(error instanceof UserError)) throw error;
      this.outcome = { failure: error.message };
    };
    run(this.#steps(), (outcome) => (this.outcome = reportable(outcome, job)), failed);
  }

  kill(): void {
    this.#isKilled = true;
  }

  *#steps(): Task<BackupOutcome> {
    const { node, target } = this.#parts;
    const { key, settings, lastGood } = this.#job;
    yield* this.#confirm();
    const { file: good, isVerified } = yield* this.#backUp();
    const verifiedMs = isVerified ? good.takenMs : (lastGood?.verifiedMs ?? 0);
    const outcome = { good: { file: good.name, takenMs: good.takenMs, bytes: 0, verifiedMs } };
    if (!isVerified) return outcome;
    const files = yield* this.#access(() => target.list(key));
    for (const name of expiredFiles(
      files,
      good.name,
      settings.keep,
      new TimeZone(settings.zone),
      node.clock.wallMs(),
    )) {
      yield* this.#confirm();
      yield* this.#access(() => target.remove(key, name));
    }
    return outcome;
  }

  *#backUp(): Task<{ readonly file: TargetFile; readonly isVerified: boolean }> {
    const { node, target } = this.#parts;
    const { key, runMs, turn, vm, lastGood } = this.#job;
    const own = yield* this.#access(() => target.list(key));
    // An earlier attempt may have written its file, and ended before it reported this.
    const written = own.find((file) => file.runMs === runMs && target.chainLength(key, file.name) > 0);
    if (written !== undefined) return { file: written, isVerified: true };
    const latest = own[0]?.name ?? "";
    const found = yield* this.#access(() => target.chainOf(key, latest));
    const subject = vm?.uuid ?? "";
    const takenMs = node.clock.wallMs();
    const base = found !== null && continuesChain(subject, found, takenMs, longestChain) ? found : null;
    const file = { name: `${turn}.${node.incarnation}`, takenMs, base: base?.file ?? null, isOwn: true, runMs };
    yield* this.#confirm();
    yield* this.#access(() => target.publish(key, file));
    return { file, isVerified: readsWholeChain(subject, base, lastGood, takenMs) };
  }

  *#confirm(): Task<void> {
    const { requests, groupMember } = this.#parts;
    const { key, turn } = this.#job;
    yield* wait(requests.linearize(confirmMs));
    if (groupMember.state.backups.peek(key)?.turn?.index !== turn) throw new UserError("CONFLICT", "its turn is lost");
  }

  /** An access that has begun reaches the target also if its process ends meanwhile. */
  *#access<Value>(access: () => Value): Task<Value> {
    const { node, target } = this.#parts;
    const { incarnation } = node;
    if (this.#isKilled) throw new UserError("CONFLICT", "its process was killed");
    return yield* wait(
      pending<Value>(node, (done) =>
        target.later(() => {
          const value = access();
          node.runInIncarnation(incarnation, () => done(value));
        }),
      ),
    );
  }
}
