/**
 * Plays two operations on one VM in virtual time, with the executor, the worker and the state machine of the daemon.
 * The host does not know the table of jobs. It knows what each operation touches, and what users are promised.
 */

import type { Command } from "../../../src/core/state-machine/model/commands.ts";
import { newestLevel } from "../../../src/core/state-machine/model/level.ts";
import { getVm } from "../../../src/core/state-machine/state/query.ts";
import { Executor, type ExecutorPorts, type MachineRequest } from "../../../src/core/loops/executor.ts";
import type { Grant } from "../../../src/core/loops/job-grants.ts";
import type { Pending } from "../../../src/core/loops/ports.ts";
import { Scheduler } from "../../../src/sim/world/scheduler.ts";
import type { Result } from "../../../src/core/worker/vms/event.ts";
import { type JobTable, type WantedKind, wantedKinds } from "../../../src/core/worker/vms/job-table.ts";
import { step } from "../../../src/core/worker/vms/step.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../unit/core/state-machine/state-log.ts";

export const operations = [...wantedKinds, "kill", "lease-end", "crash"] as const;
type Operation = (typeof operations)[number];

export interface Pair {
  readonly first: Operation;
  readonly second: Operation;
  /** `crashing`: the guest runs, and crashes just before the second operation. */
  readonly state: "stopped" | "running" | "crashing";
  /** Time between the two. */
  readonly gapMs: number;
  /** The daemon dies before this step of its worker, counted from the first operation. */
  readonly deathAt?: number;
}

/** `blocks`: the block nodes of QEMU. `server`: the process that receives a replica. */
type Thing = "volume" | "snapshots" | "blocks" | "server";

const touched: Partial<Record<WantedKind | MachineRequest["kind"], readonly Thing[]>> = {
  "check-volume": ["volume", "server"],
  launch: ["volume", "server"],
  "remove-directory": ["volume", "server", "snapshots"],
  restore: ["volume", "server", "snapshots"],
  relocate: ["volume", "server", "snapshots"],
  resync: ["volume", "server"],
  link: ["server"],
  snapshot: ["snapshots", "blocks"],
  fetch: ["snapshots"],
  backup: ["blocks"],
  resize: ["blocks"],
  "fit-disks": ["blocks"],
  "mirror-volume": ["blocks"],
  "send-memory": ["blocks"],
};

const stepMs = 10;
const shortMs = 80;
/** Stands for hours. It is longer than a job waits for a client that may have ended. */
const longMs = 8_000;
const promptMs = 500;
const endMs = 24_000;
const longJobs: readonly string[] = ["restore", "relocate", "resync", "read", "send", "backup", "snapshot", "fetch"];
/** These jobs must not delay a start, a deletion or a shutdown. */
const readers: readonly string[] = ["read", "send", "backup", "snapshot", "fetch", "console"];
const db = name("db");
const uuid = uuidFor("db");
const ignore = (): void => undefined;

interface Guest {
  readonly generation: number;
  diskMib: number;
  isSuspended: boolean;
}

/** What ends with the daemon. */
interface Daemon {
  readonly executor: Executor;
  /** The operations in progress, with what they touch. */
  readonly uses: Set<{ readonly by: string; readonly things: readonly Thing[] }>;
  handle: Guest | null;
}

export function playPair(pair: Pair, jobTable?: JobTable): { problems: readonly string[]; steps: number } {
  return new PairPlay(pair, jobTable).play();
}

class PairPlay {
  readonly #pair: Pair;
  readonly #table: JobTable | undefined;
  readonly #scheduler = new Scheduler();
  readonly #log = StateLog.started(newestLevel);
  readonly #problems: string[] = [];
  /** The operations of clients that have no outcome yet. */
  readonly #open = new Set<{ readonly kind: WantedKind }>();
  #daemon!: Daemon;
  #guest: Guest | null = null;
  #mayRun = true;
  #steps = -Infinity;
  #hasDied = false;

  constructor(pair: Pair, table: JobTable | undefined) {
    this.#pair = pair;
    this.#table = table;
  }

  play(): { problems: readonly string[]; steps: number } {
    const { first, second, state, gapMs } = this.#pair;
    const isRunning = state !== "stopped";
    for (const node of ["n1", "n2"]) this.#log.accept(worker(node, { drivers: ["qemu"] }));
    this.#log.accept(create("db", { node: "n1", driver: "qemu", diskMib: 8, start: isRunning }));
    this.#log.accept({ kind: "volume-made", name: db, uuid, node: "n1", made: true });
    this.#log.run(report("db", isRunning ? "running" : "stopped", 1));
    if (isRunning) this.#guest = { generation: 1, diskMib: 8, isSuspended: false };
    this.#startDaemon();
    this.#scheduler.runUntil(200);
    this.#steps = 0;
    this.#begin(first);
    if (state === "crashing") this.#scheduler.after(gapMs, () => this.#endGuest(this.#guest));
    this.#scheduler.after(gapMs, () => this.#begin(second));
    this.#scheduler.runUntil(endMs);
    this.#checkEnd();
    return { problems: this.#problems, steps: this.#steps };
  }

  #require(holds: boolean, problem: string): void {
    if (!holds) this.#problems.push(problem);
  }

  #checkEnd(): void {
    const vm = getVm(this.#log.state, db);
    const left = this.#daemon.executor.jobsOf(uuid).filter(({ kind }) => kind !== "run" && kind !== "leave");
    this.#require(this.#open.size + left.length === 0, "a job never ends");
    this.#require(vm?.desired !== "deleted", "the VM is never deleted");
    if (this.#guest === null) return this.#require(!this.#mayRun || vm?.observed !== "starting", "it never starts");
    this.#require(this.#guest.diskMib === vm?.spec.diskMib || !this.#mayRun, "the guest lacks its size");
    this.#require(!this.#guest.isSuspended || !this.#mayRun, "the guest stays suspended");
  }

  /** Runs `work` later, unless the daemon has died. */
  #later(ms: number, work: () => void, daemon = this.#daemon): () => void {
    const task = this.#scheduler.after(ms, () => void (daemon === this.#daemon && work()));
    return () => this.#scheduler.cancel(task);
  }

  #pending<T>(ms: number, work: () => T): Pending<T> {
    const then = (done: (value: T) => void, failed: (error: unknown) => void): unknown =>
      this.#later(ms, () => {
        const value = work();
        return value instanceof Error ? failed(value) : done(value);
      });
    return { then }; // oxlint-disable-line unicorn/no-thenable -- the shells take promises and these objects alike
  }

  #command(command: Command) {
    const reply = this.#log.run(command);
    this.#later(0, () => this.#daemon.executor.wake());
    return reply;
  }

  #startDaemon(): void {
    const moves = { advanceWithinMs: 2_000, handOverWithinMs: 100 };
    const limits = { bootDeadlineMs: 5_000, stopGraceMs: 100, moves };
    const ports = {
      worker: { self: "n1", drivers: new Set(["qemu"]), ...limits, jobTable: this.#table },
      vms: { perform: this.#perform, settled: ignore, release: ignore, answerMemory: ignore, stop: ignore },
      state: () => this.#log.state,
      requests: {
        appliedIndex: Infinity,
        linearize: () => this.#pending(stepMs, ignore),
        submit: ({ command }: { command: Command }) => this.#pending(stepMs, () => this.#command(command)),
      },
      sessionId: "session",
      trace: ignore,
      log: { debug: ignore, info: ignore, warn: ignore, error: ignore },
      noteRequest: ignore,
      clock: () => this.#scheduler.nowMs,
      timers: { after: (ms: number, work: () => void) => this.#later(ms, work, daemon) },
      mayRun: () => this.#mayRun,
      fail: (error: unknown) => this.#problems.push(String(error)),
      step: (...event: Parameters<typeof step>) => {
        if (daemon !== this.#daemon) return [];
        if (this.#steps++ !== this.#pair.deathAt) return step(...event);
        this.#die();
        return [];
      },
    };
    const daemon: Daemon = { executor: new Executor(ports as unknown as ExecutorPorts), uses: new Set(), handle: null };
    this.#daemon = daemon;
    this.#later(1, () => daemon.executor.start([uuid]));
  }

  /** The clients repeat their commands at once. */
  #die(): void {
    this.#hasDied = true;
    this.#startDaemon();
    for (const asked of this.#open) this.#later(0, () => this.#ask(asked));
  }

  /** Notes what an operation touches. Returns a function that ends it. */
  #use(by: WantedKind | MachineRequest["kind"]): () => void {
    const { uses } = this.#daemon;
    const things = (touched[by] ?? []).filter((thing) => thing !== "blocks" || this.#guest !== null);
    // A change of the disks also changes the file, and may go on after the end of QEMU.
    const changesFile = things.includes("blocks") && (by === "resize" || by === "fit-disks");
    const use = { by, things: changesFile ? [...things, "volume" as const] : things };
    for (const other of uses)
      for (const thing of use.things)
        this.#require(!other.things.includes(thing), `${other.by} and ${by} share ${thing}`);
    this.#require(!things.includes("volume") || this.#guest === null, `${by} changes the disk of a guest`);
    this.#require(!things.includes("blocks") || this.#guest?.isSuspended !== true, `${by} meets a guest that moves`);
    uses.add(use);
    return () => void uses.delete(use);
  }

  readonly #perform = (request: MachineRequest): Pending<Result | Error> => {
    const end = this.#use(request.kind);
    const guest = this.#guest;
    return this.#pending(request.kind === "fit-disks" ? shortMs : stepMs, () => {
      end();
      return this.#resultOf(request, guest === this.#guest ? guest : null);
    });
  };

  #resultOf(request: MachineRequest, guest: Guest | null): Result | Error {
    switch (request.kind) {
      case "adopt":
        this.#daemon.handle = guest;
        if (guest === null) return { kind: "absent" };
        return { kind: "running", name: db, generation: guest.generation, pid: 1, launchedMs: 0 };
      case "launch":
        this.#guest = { generation: request.generation, diskMib: request.spec.diskMib, isSuspended: false };
        this.#daemon.handle = this.#guest;
        return { launchedMs: 0 };
      case "ask-guest":
        return request.whether === "memory-sent" && guest?.isSuspended === true;
      case "fit-disks":
        if (guest !== null) guest.diskMib = Math.max(guest.diskMib, request.spec.diskMib);
        return null;
      case "send-memory":
      case "resume":
        if (guest === null) return new Error("it is gone");
        guest.isSuspended = request.kind === "send-memory";
        return undefined;
      case "stop":
        return void this.#endGuest(guest);
      case "list-directories":
        return [];
      case "find-addresses":
      case "read-end-reason":
        return null;
      default:
        return undefined;
    }
  }

  #endGuest(guest: Guest | null): void {
    if (guest === null || guest !== this.#guest) return;
    this.#guest = null;
    const daemon = this.#daemon;
    // QEMU takes its block nodes with it.
    for (const use of [...daemon.uses].filter(({ things }) => things.includes("blocks")))
      Object.assign(use, { things: use.things.filter((thing) => thing !== "blocks") });
    if (daemon.handle !== guest) return;
    daemon.handle = null;
    daemon.executor.handle({ kind: "ended", uuid, exit: { how: "host-kill", code: null, signal: null }, wasUp: true });
  }

  /** Requires that `holds` soon. A daemon that has died owes nothing. */
  #soon(holds: () => boolean, problem: string): void {
    this.#scheduler.after(promptMs, () => this.#require(this.#hasDied || holds(), problem));
  }

  #begin(operation: Operation): void {
    const guest = this.#guest;
    const { executor } = this.#daemon;
    const { first, second } = this.#pair;
    const followsReader = operation === second && readers.includes(first);
    switch (operation) {
      case "start":
        this.#command(
          this.#pair.state === "stopped" && guest === null
            ? { kind: "vm-start", name: db }
            : { kind: "vm-restart", name: db, force: false },
        );
        if (followsReader) this.#soon(() => this.#guest !== null && this.#guest !== guest, "a reader delays a start");
        return;
      case "delete":
        this.#command({ kind: "vm-delete", name: db });
        if (followsReader) this.#soon(() => getVm(this.#log.state, db) === undefined, "a reader delays a deletion");
        return;
      case "kill":
        this.#command({ kind: "vm-stop", name: db, force: true });
        return this.#soon(() => guest === null || this.#guest !== guest || second === "start", "a kill waits");
      case "lease-end":
        this.#mayRun = false;
        this.#scheduler.after(2 * promptMs, () => this.#endGuest(guest)); // its watchdog
        executor.leased.endAll();
        return this.#soon(() => guest === null || this.#guest !== guest, "the end of the lease waits");
      case "crash":
        return this.#endGuest(guest);
      case "leave":
        executor.handle({ kind: "leaving" });
        return this.#soon(() => !this.#isHeld(), "a backup keeps the guest on a machine that shuts down");
      case "move":
        return this.#move();
      case "resize": {
        const diskMib = (getVm(this.#log.state, db)?.spec.diskMib ?? 0) + 8;
        this.#command({ kind: "volume-grow", name: db, diskMib });
        return this.#ask({ kind: operation });
      }
      case "shutdown":
        this.#mayRun = false;
        this.#soon(() => this.#guest === null, "a guest is not shut down with its machine");
        return this.#ask({ kind: operation });
      default:
        return this.#ask({ kind: operation });
    }
  }

  #isHeld(): boolean {
    return [...this.#daemon.uses].some(({ by, things }) => readers.includes(by) && things.includes("blocks"));
  }

  /** The target asks for the memory, and never takes over. */
  #move(): void {
    this.#command({ kind: "vm-carry", name: db, to: "n2", disk: true });
    const move = getVm(this.#log.state, db)?.migration?.sinceIndex;
    if (move !== undefined)
      this.#daemon.executor.handle({ kind: "memory-asked", question: { id: 1, name: db, uuid, move } });
  }

  #ask(asked: { readonly kind: WantedKind }): void {
    const { kind } = asked;
    const daemon = this.#daemon;
    const { first, second, state } = this.#pair;
    this.#open.add(asked);
    const refused = (): void => {
      this.#open.delete(asked);
      const isAlone = kind === first && kind !== second && readers.includes(kind) && !this.#hasDied;
      this.#require(!isAlone, `${kind} is refused without a reason`);
      const isPassed =
        first === "fetch" && kind === second && (kind === "snapshot" || (kind === "restore" && state !== "running"));
      this.#require(!isPassed || this.#hasDied, "a transfer in the background refuses a user");
    };
    daemon.executor.grants.ask({ uuid, kind, user: "alice" }, (grant) => this.#work(asked, grant), refused);
  }

  #work(asked: { readonly kind: WantedKind }, grant: Grant): void {
    const { kind } = asked;
    const { handle, uses } = this.#daemon;
    this.#require(handle === this.#guest || kind === "link" || kind === "fetch", `${kind} misses a guest`);
    const isLaunching = [...uses].some(({ by }) => by === "launch");
    this.#require(!isLaunching || (kind !== "resize" && kind !== "shutdown"), `${kind} misses a launch`);
    const isChanging = [...uses].some(({ things }) => things.includes("volume") && things.includes("server"));
    this.#require(
      !isChanging || !readers.includes(kind) || kind === "fetch" || kind === "console",
      `${kind} reads a file that changes`,
    );
    const isRead = [...uses].some(({ by }) => by === "read");
    this.#require(!isRead || kind !== "relocate", "a move to another pool makes a backup fail");
    const endUse = this.#use(kind);
    const end = (): void => {
      if (!this.#open.delete(asked)) return;
      if (kind === "resize" && handle !== null) handle.diskMib = getVm(this.#log.state, db)?.spec.diskMib ?? 0;
      if (kind === "shutdown") this.#endGuest(handle);
      endUse();
      grant.end();
    };
    this.#later(longJobs.includes(kind) ? longMs : shortMs, end);
    grant.cancelled.addEventListener("abort", () => this.#later(stepMs, end));
  }
}
