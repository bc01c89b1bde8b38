/**
 * Runs continuous verification while this node is the checker (`checker-choice.ts`), or always with `--verify`. While
 * another member checks, this node keeps a copy of the recorded checkpoint, to continue from there. It also runs the
 * archive of traces and checkpoints (`trace-archive.ts`), even if verification is off.
 */

import { isAcknowledged } from "../../core/state-machine/state/acknowledgements.ts";
import { isCheckOn, listCheckpoints } from "../../core/state-machine/state/query.ts";
import { allVoters, isVoter } from "../../core/raft/configuration.ts";
import type { NodeId } from "../../core/raft/message.ts";
import { committedConfiguration } from "../../core/raft/state.ts";
import type { CheckpointStore } from "../../trace/checkpoint-files.ts";
import type { Connection } from "../../transport/client.ts";
import type { TraceCheck as TraceCheckStatus } from "../../transport/messages.generated.ts";
import type { DaemonConfig } from "../host/config.ts";
import type { Ports } from "../host/daemon-ports.ts";
import { TraceCheck } from "../host/trace-check.ts";
import { checkCandidates, checkerAction } from "./checker-choice.ts";
import { TraceArchive, type TraceArchiveOptions } from "./trace-archive.ts";

export interface CheckDutyOptions
  extends TraceArchiveOptions, Ports<"self" | "groupMember" | "dialNode" | "clock" | "log"> {
  readonly config: Pick<DaemonConfig, "traceCheck" | "checkCommand" | "checkAfterMs">;
  readonly checkpointStore: CheckpointStore;
}

const longestPauseMs = 10_000;
/** Detects a failed checker. If it was only slow, the traces are checked twice for a while. */
const askMs = 3_000;
const transferMs = 60_000;
/** The time between checkpoints, as a multiple of `checkAfterMs`. */
const checkpointFactor = 10;

export class CheckDuty {
  readonly archive: TraceArchive;
  readonly #options: CheckDutyOptions;
  #address = "";
  #check: TraceCheck | null = null;
  /** The process of the last check, while it ends. */
  #ending: Promise<void> = Promise.resolve();
  #isLooking = false;
  #nextLookMs = Infinity;
  #misses = 0;
  /** Hash of the last recorded checkpoint that was looked for. */
  #soughtHash = "";
  readonly #stopped = new AbortController();

  constructor(options: CheckDutyOptions) {
    this.#options = options;
    this.archive = new TraceArchive(options);
  }

  /** Null: this node does not check. */
  get status(): TraceCheckStatus | null {
    return this.#check?.status ?? null;
  }

  /**
   * `address` is that at which the daemon listens. A daemon that has just started has more urgent work than a check.
   */
  start(address: string): void {
    const { config, clock } = this.#options;
    this.#address = address;
    if (config.traceCheck !== null) this.#run(config.traceCheck);
    else if (config.checkCommand !== null) this.#nextLookMs = clock() + config.checkAfterMs;
  }

  /** Must be called periodically. */
  maintain(): void {
    const { config, groupMember, clock, log } = this.#options;
    if (this.#stopped.signal.aborted) return;
    this.archive.maintain();
    const violation = this.status?.violation ?? null;
    if (violation !== null && isAcknowledged(groupMember.state, violation)) this.#check?.goOn();
    if (config.traceCheck !== null) return;
    if (!isCheckOn(groupMember.state)) return this.#end();
    if (this.#isLooking || clock() < this.#nextLookMs) return;
    this.#isLooking = true;
    void this.#look()
      .catch((error: unknown) => log.warn("it is not known who checks the traces", { error: String(error) }))
      .finally(() => {
        this.#isLooking = false;
        this.#nextLookMs = clock() + Math.min(longestPauseMs, config.checkAfterMs);
      });
  }

  /** Resolves when the process of the check and the work of the archive have ended. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    this.#end();
    await Promise.all([this.#ending, this.archive.stop()]);
  }

  async #look(): Promise<void> {
    const { self, config, groupMember } = this.#options;
    const { leader } = groupMember.raft;
    // Keep a check that has found a violation, so that it stays visible. Without a leader, change nothing: this node
    // may be partitioned.
    if (leader === null || this.status?.state === "violation") return;
    const { configuration } = committedConfiguration(groupMember.raft);
    const candidates = checkCandidates(configuration, leader);
    const rank = candidates.indexOf(self);
    const action = checkerAction({
      rank,
      before: await this.#statesOf(candidates.slice(0, Math.max(0, rank))),
      misses: this.#misses,
    });
    this.#misses = action === "run" || action === "wait" ? this.#misses + 1 : 0;
    if (action === "stop") this.#end();
    if (this.#check !== null || (rank < 0 && !isVoter(configuration, self))) return;
    await this.#ending;
    if (action === "run") this.#soughtHash = "";
    await this.#fetchCheckpoint([...candidates, ...allVoters(configuration).map(({ id }) => id)]);
    if (action === "run" && config.checkCommand !== null && isCheckOn(groupMember.state))
      this.#run(config.checkCommand);
  }

  /** Queries the nodes in order, and stops at the first one whose check is running. */
  async #statesOf(nodes: readonly NodeId[]): Promise<readonly (string | null)[]> {
    const states: (string | null)[] = [];
    for (const node of nodes) {
      const status = await this.#ask(node, (member) => member.cluster.nodeStatus({}));
      states.push(status?.traceCheck?.state ?? null);
      if (states.at(-1) === "following") break;
    }
    return states;
  }

  /**
   * Fetches the latest recorded checkpoint. If no member has it, as when a user recorded it, the previous one stays.
   */
  async #fetchCheckpoint(holders: readonly NodeId[]): Promise<void> {
    const { self, groupMember, checkpointStore } = this.#options;
    const hash = listCheckpoints(groupMember.state).at(-1)?.hash;
    if (hash === undefined || hash === this.#soughtHash) return;
    this.#soughtHash = hash;
    const { signal } = this.#stopped;
    for (const node of new Set(holders.filter((id) => id !== self))) {
      if ((await checkpointStore.find(hash)) !== undefined) return;
      await this.#ask(node, (member) =>
        checkpointStore.store(hash, member.cluster.readCheckpoint({ hash }, { timeoutMs: transferMs, signal })),
      );
    }
  }

  /** Returns undefined after a failure. */
  async #ask<T>(node: NodeId, request: (member: Connection) => Promise<T>): Promise<T | undefined> {
    const { dialNode, log } = this.#options;
    const member = this.#stopped.signal.aborted ? null : dialNode(node, askMs);
    try {
      return member === null ? undefined : await request(member);
    } catch (error) {
      log.debug("no answer about the check of traces", { member: node, error: String(error) });
      return undefined;
    } finally {
      member?.close();
    }
  }

  #run(command: readonly string[]): void {
    const { config, checkpointStore, log } = this.#options;
    if (this.#stopped.signal.aborted) return;
    log.info("this node checks the traces of the cluster");
    const every = ["--checkpoint-every", `${Math.ceil(config.checkAfterMs * checkpointFactor)}ms`];
    this.#check = new TraceCheck([...command, ...every], log);
    this.#check.start(this.#address, checkpointStore.directory);
  }

  #end(): void {
    if (this.#check === null) return;
    this.#ending = this.#check.stop();
    this.#check = null;
  }
}
