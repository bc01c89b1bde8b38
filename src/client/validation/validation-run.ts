/** One run of `cluster validate`: its registration in the cluster, its test guests, and its results. */

import { randomUUID } from "node:crypto";
import { UserError } from "../../base/errors.ts";
import { briefMs, within } from "../../base/time-limits.ts";
import type { Name, VmSpec } from "../../core/state-machine/model/records.ts";
import { reportedElsewhere } from "../../base/os/expected-errors.ts";
import type { VmView, WorkerView } from "../../transport/messages.generated.ts";
import { placeRefusal } from "../disks/volume-sending.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { userErrorOf } from "../session/user-error.ts";
import { listVolumes } from "../vms/workload-list.ts";
import { testDiskMib } from "./numbered-blocks.ts";
import { ObservedGuest, stepMs } from "./observed-guest.ts";
import {
  type CheckResult,
  type Finding,
  findingOf,
  overallOutcome,
  type RunOutcome,
  type Subject,
  summaryOf,
  warning,
} from "./results.ts";
import { prefixOf } from "./test-names.ts";

export type Worker = Pick<WorkerView, "nodeId" | "name">;

export interface RunObserver {
  begins(subject: Subject): void;
  ends(result: CheckResult): void;
  /** Asks the operator to do something. */
  instruct(text: string): void;
}

interface GuestWish {
  readonly pool?: string;
  readonly replica?: Worker | undefined;
  readonly hasNetwork?: boolean;
}

const renewEveryMs = 10_000;

export class ValidationRun {
  readonly id = randomUUID();
  readonly daemon: DaemonSession;
  readonly observer: RunObserver;
  /** Is aborted by the user, by `halt`, or because the cluster has ended the run. */
  readonly signal: AbortSignal;
  readonly results: CheckResult[] = [];
  /** The name of the private network of the test guests; empty: none. */
  network = "";
  /** The names of the members whose silence has ended the run. */
  silent: readonly string[] = [];
  readonly #halt = new AbortController();
  readonly #halted = rejectionAt(this.#halt.signal);
  readonly #lost = new AbortController();
  readonly #aborted: Promise<never>;
  readonly #uuids = new Set<string>();
  #names = 0;
  #isOver = false;
  #renewals: NodeJS.Timeout | undefined;

  constructor(daemon: DaemonSession, observer: RunObserver, signal: AbortSignal) {
    this.daemon = daemon;
    this.observer = observer;
    this.signal = AbortSignal.any([signal, this.#lost.signal, this.#halt.signal]);
    this.#aborted = rejectionAt(this.signal);
  }

  /** Ends the run with these failures of members. Every further check could wait minutes for them. */
  halt(failures: readonly CheckResult[]): void {
    if (this.signal.aborted || this.#isOver) return;
    for (const failure of failures) this.#add(failure);
    this.silent = failures.flatMap(({ nodes }) => nodes);
    this.#halt.abort(new UserError("UNREACHABLE", "a member does not answer"));
  }

  unlessHalted<T>(work: Promise<T>): Promise<T> {
    return Promise.race([work, this.#halted]);
  }

  /** Registers the run, performs `checks`, records the result, and waits until the cluster has deleted the rest. */
  async perform(scope: { worker: Worker | undefined; cutsPower: boolean }, checks: () => Promise<void>): Promise<void> {
    const { worker, cutsPower } = scope;
    const begin = { run: this.id, worker: worker?.nodeId ?? "", cutsPower, network: cutsPower ? "" : this.#prefix };
    this.signal.throwIfAborted();
    const begun = await this.unlessHalted(
      this.daemon.write((client, request, options) => client.cluster.beginValidation({ ...begin, request }, options)),
    );
    this.network = begun.network;
    this.#renewals = setInterval(() => void this.#renew(), renewEveryMs);
    const title = cutsPower ? "power-cut drill: " : "";
    try {
      // On an abort, do not wait for the checks: the cluster refuses new test guests once the run has ended.
      await Promise.race([checks(), this.#aborted]);
    } catch (error) {
      await this.#end(this.silent.length > 0 ? "failed" : "interrupted", title);
      throw error;
    }
    await this.#end(overallOutcome(this.results), title);
  }

  /** Runs a check, and records its finding or its error. */
  async check(subject: Subject, work: () => Promise<Finding>): Promise<Finding> {
    this.signal.throwIfAborted();
    this.observer.begins(subject);
    const result = await attempt(work());
    return this.record(subject, result instanceof UserError ? findingOf(result, subject) : result);
  }

  record(subject: Subject, finding: Finding): Finding {
    this.signal.throwIfAborted();
    this.#add({ ...subject, ...finding });
    return finding;
  }

  /** Returns why the worker can take no test guest, or null. */
  refusalOn({ nodeId }: Worker): Promise<UserError | null> {
    return attempt(placeRefusal(this.daemon, this.#specOf(this.#prefix, {}), nodeId));
  }

  /** Creates a test guest, and waits until it runs. */
  async boot({ nodeId }: Worker, wish: GuestWish = {}): Promise<ObservedGuest> {
    const name = this.newName();
    const guest = this.adopt({ name, uuid: randomUUID() });
    const wanted = { spec: JSON.stringify(this.#specOf(name, wish)), uuid: guest.uuid, nodeId, start: true };
    try {
      await this.daemon.write((client, request, options) => client.vm.createWithDisk({ ...wanted, request }, options));
      await guest.awaitRunning();
      return guest;
    } catch (error) {
      await this.remove(guest);
      throw error;
    }
  }

  newName(): string {
    return `${this.#prefix}-${++this.#names}`;
  }

  adopt(vm: Pick<VmView, "name" | "uuid">): ObservedGuest {
    this.#uuids.add(vm.uuid);
    return new ObservedGuest(this.daemon, vm);
  }

  /** Frees the capacity of a guest for the next one. If that fails, the cluster deletes the guest after the run. */
  async remove(guest: ObservedGuest | UserError): Promise<void> {
    if (guest instanceof UserError) return;
    const { name, uuid } = guest;
    const deleted = this.daemon.write((client, request, options) => client.vm.delete({ request, name, uuid }, options));
    // The wait ends with NOT_FOUND.
    await attempt(deleted.then(() => guest.until("the deletion", () => undefined, stepMs / 5)));
  }

  get #prefix(): string {
    return prefixOf(this.id);
  }

  #specOf(name: string, { pool = "default", replica, hasNetwork = false }: GuestWish): VmSpec {
    return {
      name: name as Name,
      description: "A test guest of `blixard cluster validate`. The cluster deletes it.",
      driver: "qemu",
      image: "default" as Name,
      cpus: 1,
      memoryMib: 128,
      diskMib: testDiskMib,
      failover: "lease",
      // The worker reports a failed boot before the command times out, and before a rollback could move the guest.
      bootDeadlineMs: 0.9 * stepMs,
      startWithinMs: 2 * stepMs,
      ...(pool !== "default" && { storage: pool as Name }),
      ...(replica && { replicas: 2 }),
      ...(hasNetwork ? { nics: [{ network: this.network }] } : { offline: true }),
      validation: { run: this.id, ...(replica && { replica: replica.nodeId }) },
    };
  }

  #add(result: CheckResult): void {
    this.results.push(result);
    this.observer.ends(result);
  }

  async #renew(): Promise<void> {
    const answer = await attempt(
      this.daemon.read((client, options) => client.cluster.continueValidation({ run: this.id }, options)),
    );
    if (!(answer instanceof UserError) || answer.code !== "WRONG_STATE" || this.#renewals === undefined) return;
    const message = "the cluster has ended the validation, because it had no contact with this command for a minute";
    this.#lost.abort(new UserError("WRONG_STATE", message, { next: "Validate again." }));
  }

  async #end(outcome: RunOutcome | "interrupted", title: string): Promise<void> {
    this.#isOver = true;
    clearInterval(this.#renewals);
    this.#renewals = undefined;
    if (this.#lost.signal.aborted) return;
    const subject = { check: "cleanup", nodes: [] } as const;
    this.observer.begins(subject);
    const isIncomplete = outcome === "incomplete";
    const summary = title + summaryOf(this.results);
    const end = { run: this.id, outcome: isIncomplete ? "warning" : outcome, isIncomplete, summary };
    const ended = this.daemon.write((client, request, options) =>
      client.cluster.endValidation({ ...end, request }, options),
    );
    const cleaned = attempt(ended.then(() => this.#awaitCleanup()));
    // A silent member cannot delete its guests, and the cluster may have lost its quorum with it.
    const left = this.#uuids.size === 0 ? null : new UserError("TIMEOUT", "test guests may be left");
    const error = await within(this.silent.length > 0 ? briefMs : Infinity, cleaned, left);
    if (error === null) return;
    const next = "The cluster deletes the test guests by itself when it has a quorum and their workers answer.";
    this.#add({ ...subject, ...warning(error.message, next) });
    // No answer follows that would have the details.
    if (outcome === "interrupted") this.observer.instruct(`${error.message}. ${next}`);
  }

  #awaitCleanup(): Promise<null> {
    return this.daemon.wait(async (client, options) => {
      const { run, leftGuests } = await client.cluster.getValidation({}, options);
      if (run === this.id) return { done: false, state: `${leftGuests.join(", ") || "the network"} is left` };
      const left = (await listVolumes(this.daemon, true)).volumes.find(({ uuid }) => this.#uuids.has(uuid));
      if (left === undefined) return { done: true, value: null };
      return { done: false, state: `${left.nodeName || left.sharedPool} still has a disk of ${left.vm}` };
    }, "the deletion of the test guests");
  }
}

function rejectionAt(signal: AbortSignal): Promise<never> {
  const rejection = new Promise<never>((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
  rejection.catch(reportedElsewhere);
  return rejection;
}

/** Returns an error for users in place of the result. Any other error is a bug, and is thrown. */
export function attempt<T>(work: Promise<T>): Promise<T | UserError> {
  return work.catch((thrown: unknown) => userErrorOf(thrown) ?? Promise.reject(thrown));
}
