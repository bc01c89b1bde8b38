/** What this worker reads in the targets of schedules: lists of files, and restores. A restore outlives its call. */

import { sentences } from "../../../base/flagged-text.ts";
import { present } from "../../../base/assert.ts";
import { UserError, withAdvice } from "../../../base/errors.ts";
import type {
  RestoreOrder,
  RestoreResult,
  SavedVmHead,
  TargetFile,
  TargetOfSchedule,
  TargetTask,
} from "../../../core/retention/target-task.ts";
import { minuteMs } from "../../../core/retention/time-zone.ts";
import { startTargetProcess, type TargetProcess } from "./target-process.ts";
import type { Phrase } from "../../../base/phrase.ts";
import { phrase } from "../../../core/state-machine/texts/wording.ts";

export interface Restore extends RestoreOrder {
  /** Identifies the request, so that a retry starts no second restore. */
  readonly id: string;
  readonly schedule: string;
  readonly by: string;
  /** Set for a project user. It has ids, because the names of users and projects can be reused. */
  readonly requester?: { readonly number: number; readonly projectIds: readonly string[] } | undefined;
  readonly begunMs: number;
  state: "running" | "done" | "failed";
  /** The progress, or why it has failed. */
  text: string;
  phrase?: Phrase;
  /** The code of the error. */
  code?: string;
  result: RestoreResult;
}

type OnEnd = (failure?: { readonly error: unknown }) => Promise<void>;

/** These two limits bound the number of processes, even if a network share hangs. */
const mostListings = 4;
const mostRestores = 2;
const listingMs = 20_000;
const restoreSilenceMs = 15 * minuteMs;
const keptRestores = 20;

export class TargetReadings {
  readonly #command: () => readonly string[];
  /** By schedule. */
  readonly #listings = new Map<string, { readonly target: string; readonly files: Promise<readonly TargetFile[]> }>();
  readonly #processes = { listing: 0, restore: 0 };
  /** By id. Each resolves when its restore has begun. */
  readonly #beginnings = new Map<string, Promise<Restore>>();
  #restores: readonly Restore[] = [];

  constructor(command: () => readonly string[]) {
    this.#command = command;
  }

  /** Those that run, and the latest others. */
  get restores(): readonly Restore[] {
    return this.#restores;
  }

  /** Calls at the same time share one process. */
  async list(target: Omit<TargetTask, "restore">): Promise<readonly TargetFile[]> {
    const running = this.#listings.get(target.schedule);
    const text = JSON.stringify(target);
    if (running?.target === text) return running.files;
    const reader = this.#start(target);
    const files = reader
      .next()
      .then((line) => present(line.kind === "files" ? line.files : undefined, "the files of a listing"))
      .finally(() => (reader.kill(), this.#listings.delete(target.schedule)));
    this.#listings.set(target.schedule, { target: text, files });
    return files;
  }

  /**
   * Resolves when the file is open, and `permit` has accepted its VM. Until then nothing is changed. The restore ends
   * if `recheck` throws, which is called at each step. `permit` returns the function that is called at the end.
   */
  restore(
    target: TargetOfSchedule,
    asked: RestoreOrder & Pick<Restore, "id" | "by" | "requester">,
    permit: (saved: SavedVmHead) => Promise<OnEnd>,
    recheck: () => void = () => {},
  ): Promise<Restore> {
    const { id, by, requester, ...order } = asked;
    const begin = async (): Promise<Restore> => {
      const reader = this.#start({ ...target, restore: order });
      let onEnd: OnEnd;
      try {
        const line = await reader.next();
        onEnd = await permit(present(line.kind === "asks" ? line : undefined, "the question of a restore"));
      } catch (error) {
        reader.kill();
        throw error;
      }
      reader.permit();
      const facts = { ...order, id, by, requester, schedule: target.schedule, begunMs: Date.now() };
      const restore: Restore = { ...facts, state: "running", text: "", result: { notes: [] } };
      this.#keep(restore);
      void follow(reader, restore, recheck, onEnd);
      return restore;
    };
    const begun = this.#beginnings.get(id) ?? begin();
    this.#beginnings.set(id, begun);
    begun.catch(() => this.#beginnings.delete(id));
    return begun;
  }

  #keep(restore: Restore): void {
    const old = this.#restores.filter(({ state }) => state !== "running").slice(0, -keptRestores);
    for (const { id } of old) this.#beginnings.delete(id);
    this.#restores = [...this.#restores.filter((other) => !old.includes(other)), restore];
  }

  #start(task: TargetTask): TargetProcess {
    const [kind, most, silenceMs] =
      task.restore === undefined
        ? (["listing", mostListings, listingMs] as const)
        : (["restore", mostRestores, restoreSilenceMs] as const);
    if (this.#processes[kind] >= most)
      throw new UserError("WRONG_STATE", `the worker is busy with ${most} ${kind}s of backups`, {
        next: "Try again when one has ended. If none ends, check the targets.",
      });
    const reader = startTargetProcess(this.#command(), task, silenceMs);
    this.#processes[kind] += 1;
    void reader.ended.then(() => (this.#processes[kind] -= 1));
    return reader;
  }
}

async function follow(reader: TargetProcess, restore: Restore, recheck: () => void, onEnd: OnEnd): Promise<void> {
  try {
    let line = await reader.next();
    for (; line.kind === "progress"; line = await reader.next()) {
      recheck();
      restore.text = line.text;
    }
    const result = present(line.kind === "restored" ? line : undefined, "the end of a restore");
    await onEnd();
    Object.assign(restore, { state: "done", text: "", result });
  } catch (error) {
    reader.kill();
    await onEnd({ error });
    const code = error instanceof UserError ? error.code : "FAILED";
    Object.assign(restore, { state: "failed", text: withAdvice(error), code });
    if (error instanceof UserError && error.phrase !== undefined)
      restore.phrase =
        error.place.next === undefined
          ? error.phrase
          : phrase("advised", error.phrase, sentences(error.place.nextPhrase ?? error.place.next));
  } finally {
    reader.kill();
  }
}
