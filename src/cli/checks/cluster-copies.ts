/** Copies the traces of all members to this machine, in rounds and through one daemon. */

import { setMaxListeners } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inParallel } from "../../base/serial-queue.ts";
import type { DaemonSession } from "../../client/session/daemon-session.ts";
import { userErrorOf } from "../../client/session/user-error.ts";
import { UserError } from "../../base/errors.ts";
import { withSilenceLimit } from "../../base/os/silence-limit.ts";
import { traceCopies } from "../../trace/archive/stored-file.ts";
import { storedBytes } from "../../trace/writing/removal.ts";
import { TraceCopy } from "../../trace/transfer/trace-copy.ts";
import { copiesMarker } from "../../trace/reading/trace-files.ts";
import type { MemberCopy, TraceSource } from "../../checker/verify/follow/trace-source.ts";
import { MemberFailures } from "./cluster-failures.ts";
import { continueCopy } from "./former-copies.ts";
import { surveyThrough } from "./stored-file-calls.ts";

export interface CopyOptions {
  /** Connects to a daemon of the cluster. It is called again after a failure, and may then choose another one. */
  readonly connect: () => DaemonSession;
  /** Default: a temporary directory. */
  readonly directory?: string | undefined;
  /** Returns the number of the last line of a node that is not needed. */
  readonly afterSeq?: (node: string) => number;
  /** Time between two rounds in a cluster of up to `fewMembers`. */
  readonly roundMs?: number;
  /** Time without data after which a member counts as silent. */
  readonly silenceMs?: number;
  /** Ask the cluster which of the silent members have failed. */
  readonly findsFailed?: boolean;
  /** Total size at which the copies stop growing. It matters while a member has failed, when none can be removed. */
  readonly mostBytes?: (directory: string) => number;
}

const defaultTimes = { roundMs: 250, silenceMs: 10_000 };
/** Time between attempts to reach a silent member. */
const retryMs = 1_000;
/** A member sends about this much in a round, so that the copies are not far ahead of their reader. */
const bytesInRound = 1 << 20;
/** In a larger cluster, the rounds take longer in proportion. */
const fewMembers = 5;
const requestsAtOnce = 16;

interface Member {
  readonly node: string;
  readonly name: string;
  readonly directory: string;
  readonly copy: TraceCopy;
  /** Why the last request failed; undefined if it did not. */
  failure?: string | undefined;
  /** No request begins before this time. It is infinite during a request. */
  notBeforeMs: number;
}

export class ClusterCopies implements TraceSource {
  readonly directory: string;
  isFull = false;
  readonly #options: CopyOptions;
  readonly #closed = new AbortController();
  #session: DaemonSession;
  /** Whether the daemon has answered in the present session. */
  #hasAnswered = true;
  #members: readonly Member[] = [];
  /** An error of this machine, such as a full disk, in a request for which no round has waited. */
  #error: unknown;
  readonly #failures = new MemberFailures();

  /** Throws if the daemon does not answer, or if the directory has other content. */
  static async open(options: CopyOptions): Promise<ClusterCopies> {
    const session = options.connect();
    try {
      const { clusterId } = await session.read((daemon, call) => daemon.cluster.nodeStatus({}, call));
      return new ClusterCopies(options, session, clusterId);
    } catch (error) {
      session.close();
      throw error;
    }
  }

  private constructor(options: CopyOptions, session: DaemonSession, cluster: string) {
    this.#options = options;
    this.#session = session;
    // Each request in progress adds a listener to this signal.
    setMaxListeners(0, this.#closed.signal);
    this.directory = options.directory ?? mkdtempSync(join(tmpdir(), "blixard-traces-"));
    claim(this.directory, cluster);
  }

  get roundMs(): number {
    return (this.#options.roundMs ?? defaultTimes.roundMs) * Math.max(1, this.#members.length / fewMembers);
  }

  /** The copies of the present members, by id. */
  get copies(): ReadonlyMap<string, TraceCopy> {
    return new Map(this.#members.map(({ node, copy }) => [node, copy]));
  }

  async fetch(isWanted: (node: string) => boolean, signal: AbortSignal): Promise<readonly MemberCopy[]> {
    if (this.#error !== undefined) throw this.#error;
    const reason = await this.#findMembers();
    if (reason !== undefined) return this.#members.map(({ node, name }) => ({ node, name, state: "silent", reason }));
    setMaxListeners(0, signal);
    this.isFull = this.#failures.hasAny && this.#exceedsLimit();
    const isAsked = ({ node, failure }: Member): boolean => isWanted(node) && (!this.isFull || failure !== undefined);
    const found = new Map<Member, MemberCopy>();
    await inParallel(this.#members, requestsAtOnce, async (member) => {
      found.set(member, await this.#round(member, isAsked(member), signal));
    });
    const members = this.#members.flatMap((member) => found.get(member) ?? []);
    return this.#options.findsFailed === true ? this.#failures.marked(members, this.#session) : members;
  }

  async fetchFormer(nodes: readonly string[], signal: AbortSignal): Promise<void> {
    const survey = surveyThrough(this.#session, AbortSignal.any([signal, this.#closed.signal]));
    const answering = this.#members.filter(({ failure }) => failure === undefined).map(({ node }) => node);
    try {
      const all = traceCopies((await survey.list(answering, answering)).traces);
      for (const node of nodes) {
        const files = all.filter(([best]) => best.node === node);
        const name = files[0]?.[0].name;
        if (name !== undefined) await continueCopy(this.#newMember(node, name).copy, files, survey);
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  /** Ends all requests. A temporary directory is removed, unless it must be kept. */
  close(keeps = false): void {
    this.#closed.abort();
    this.#session.close();
    if (this.#options.directory === undefined && !keeps) rmSync(this.directory, { recursive: true, force: true });
  }

  #exceedsLimit(): boolean {
    const bytes = this.#members.reduce((sum, { directory }) => sum + storedBytes(directory), 0);
    return bytes > (this.#options.mostBytes?.(this.directory) ?? Infinity);
  }

  /** Returns the reason if the daemon does not answer. */
  async #findMembers(): Promise<string | undefined> {
    try {
      const status = await this.#session.read((daemon, call) => daemon.cluster.nodeStatus({}, call));
      const listed = status.groups[0]?.members ?? [];
      const known = new Map(this.#members.map((member) => [member.node, member]));
      const present = listed.length === 0 ? [{ id: status.nodeId, name: status.name }] : listed;
      this.#members = present.map(({ id, name }) => known.get(id) ?? this.#newMember(id, name));
      this.#hasAnswered = true;
      return undefined;
    } catch (thrown) {
      const reason = reasonOf(thrown);
      // A daemon disconnects a client that is blocked for long, so try a new connection before reporting a failure.
      const mayBeClosed = this.#hasAnswered && userErrorOf(thrown)?.code === "UNREACHABLE";
      if (this.#members.length === 0 && !mayBeClosed) throw thrown;
      this.#session.close();
      this.#session = this.#options.connect();
      this.#hasAnswered = false;
      return mayBeClosed ? this.#findMembers() : reason;
    }
  }

  #newMember(node: string, name: string): Member {
    const directory = join(this.directory, `${name}-${node.slice(0, 8)}`.replaceAll(/[^\w.-]/g, "_"));
    const copy = new TraceCopy(directory, node, this.#options.afterSeq?.(node) ?? 0);
    return { node, name, directory, copy, notBeforeMs: 0 };
  }

  /** Requests new lines from a member. Does not wait for a member whose last request failed. */
  async #round(member: Member, isWanted: boolean, signal: AbortSignal): Promise<MemberCopy> {
    const { node, name } = member;
    let isComplete = false;
    if (isWanted && performance.now() >= member.notBeforeMs) {
      const request = this.#request(member, signal);
      if (member.failure === undefined) isComplete = await request;
      else request.catch((error: unknown) => (this.#error = error));
    }
    if (member.failure !== undefined) return { node, name, state: "silent", reason: member.failure };
    return { node, name, state: isComplete ? "complete" : "partial" };
  }

  /** Returns whether the member has sent all that it had. */
  async #request(member: Member, signal: AbortSignal): Promise<boolean> {
    const ends = [signal, this.#closed.signal];
    member.notBeforeMs = Infinity;
    try {
      const isComplete = await this.#receive(member, ends);
      Object.assign(member, { failure: undefined, notBeforeMs: 0 });
      return isComplete;
    } catch (thrown) {
      member.notBeforeMs = performance.now() + retryMs;
      if (!ends.some(({ aborted }) => aborted)) member.failure = reasonOf(thrown);
      return false;
    }
  }

  async #receive(member: Member, ends: readonly AbortSignal[]): Promise<boolean> {
    const { silenceMs = defaultTimes.silenceMs } = this.#options;
    const { node, copy } = member;
    const request = { node, ...copy.resume() };
    const read = (signal: AbortSignal) =>
      this.#session.stream((daemon, call) => daemon.cluster.trace(request, { ...call, signal }));
    let bytes = 0;
    for await (const part of withSilenceLimit(read, silenceMs, ...ends)) {
      // `fetchFormer` continues the copy of a member that was removed meanwhile.
      if (!this.#members.includes(member)) return false;
      copy.add(part);
      bytes += part.data.length;
      if (bytes >= bytesInRound && !part.continues) return false;
    }
    return true;
  }
}

/** Errors that no later request can change. */
const finalCodes = ["FORBIDDEN", "CONFLICT", "TRACE_INVALID"];

/** Returns the text of an error that says that a node cannot be read now. Throws all others. */
function reasonOf(thrown: unknown): string {
  const error = userErrorOf(thrown);
  if (error === null || finalCodes.includes(error.code)) throw thrown;
  return error.message;
}

/** Marks the directory as one with copies of this cluster. `cluster` is empty while the node belongs to none. */
function claim(directory: string, cluster: string): void {
  const marker = join(directory, copiesMarker);
  const text = `Copies of the traces of the blixard cluster ${cluster}\n`;
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const found = existsSync(marker) ? readFileSync(marker, "utf8") : undefined;
  if (found === text) return;
  if (found === undefined ? readdirSync(directory).length > 0 : !text.startsWith(found.trimEnd())) {
    const what =
      found === undefined ? "is not empty, and has no copies of traces" : "has the traces of another cluster";
    throw new UserError("ALREADY_EXISTS", `${directory} ${what}`, { next: "Name a new directory with --copies." });
  }
  writeFileSync(marker, text);
}
