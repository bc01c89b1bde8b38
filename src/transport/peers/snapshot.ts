/**
 * Transfer of snapshots. The follower pulls them over a connection of its own with a large window: at a round trip of
 * 10 ms this allows 130 MB/s instead of 3.5. Chunks are small, so that a slow follower occupies little memory.
 */

import { crc32 } from "node:zlib";
import { status } from "@grpc/grpc-js";
import { backoffMs } from "../../base/backoff.ts";
import { UserError } from "../../base/errors.ts";
import { parseJson } from "../../base/json.ts";
import type { Configuration, Member } from "../../core/raft/configuration.ts";
import type { NodeId } from "../../core/raft/message.ts";
import type { AppliedState, Row } from "../../log-store/storage.ts";
import { parseAddress } from "../address.ts";
import { AnswerReader, type AnswerSender } from "../serving/answers.ts";
import { peerSilenceMs } from "../channel.ts";
import { DialledStream } from "../http2/dialled-stream.ts";
import type { Refusal } from "../http2/message-stream.ts";
import { type PullSnapshotRequest, type SnapshotChunk, peerMethods } from "../messages.generated.ts";
import { fromStatus } from "../status.ts";
import type { SnapshotPage } from "./transport.ts";
import { encode, type Init } from "../wire.ts";
import { WireError } from "../wire-buffer.ts";
import type { Security } from "../access/security.ts";

const { path, requestSerialize, responseSerialize: serialize, responseDeserialize } = peerMethods.pullSnapshot;

const chunkBytes = 256 * 1024;
const largestRowBytes = 3 * 1024 * 1024;
/**
 * Estimates for the size of a row in JSON: bytes for brackets, quotes and commas, and the largest number of bytes for
 * one character.
 */
const rowFrame = 12;
const mostEscape = 6;

/** Flow-control window of a follower, and the size of its reads. */
const windowBytes = 8 * 1024 * 1024;
const readBytes = 256 * 1024;

/** Encodes the applied state for the first chunk of a snapshot. */
function headOf({ applied, clock = 0 }: SnapshotPage): Buffer {
  return applied === null ? Buffer.alloc(0) : Buffer.from(JSON.stringify({ ...applied, clock }));
}

/** Tag of the field `packed` of `SnapshotChunk`: number 7, type bytes. */
const packedTag = 58;

/**
 * Encodes a packed page as one chunk. The page is not copied: the other fields are separate buffers, and `packed` is
 * the last field of the message.
 */
function packedChunk(page: SnapshotPage, packed: Buffer): readonly Buffer[] {
  const { last, snapshot = "", number = 0 } = page;
  if (packed.length > largestRowBytes)
    throw new UserError("MESSAGE_TOO_LARGE", `page ${number} of the snapshot has a row that is too large to send`);
  const applied = headOf(page);
  const checksum = applied.length === 0 && page.checksum !== undefined ? page.checksum : crc32(packed, crc32(applied));
  const others = serialize({ applied, last, checksum, number, snapshot });
  return [others, encode((writer) => writer.bytesHead(packedTag, packed.length), undefined), packed];
}

/** Splits a page into chunks. The last chunk has the number of the page. */
function* toChunks(page: SnapshotPage): Generator<Buffer> {
  const { rows, last, snapshot = "", number = 0 } = page;
  const head = headOf(page);
  let parts: [string, string, string][] = [];
  let bytes = 0;
  let begun = false;
  const cut = (end: boolean): Buffer => {
    const body = Buffer.from(JSON.stringify(parts));
    const first = begun ? Buffer.alloc(0) : head;
    begun = true;
    parts = [];
    bytes = 0;
    return serialize({
      applied: first,
      rows: body,
      last: end && last,
      checksum: crc32(body, crc32(first)),
      number: end ? number : 0,
      snapshot,
    });
  };
  for (const { table, key, value } of rows) {
    const length = lengthOf(table, key, value);
    if (length > largestRowBytes)
      throw new UserError("MESSAGE_TOO_LARGE", `the row ${table}/${key} is too large to send`);
    if (bytes + length > chunkBytes && parts.length > 0) yield cut(false);
    parts.push([table, key, value]);
    bytes += length;
  }
  yield cut(true);
}

/**
 * Returns the size of a row in JSON: an estimate for small rows, exact for large ones. Many small rows are encoded
 * faster together.
 */
function lengthOf(table: string, key: string, value: string): number {
  const length = table.length + key.length + value.length + rowFrame;
  return length * mostEscape < chunkBytes ? length + (length >> 2) : JSON.stringify([table, key, value]).length;
}

/**
 * Sends the pages to a follower, at the speed at which it reads them. `asPacked`: the follower supports packed pages.
 */
export async function serveSnapshot(
  to: AnswerSender,
  pages: AsyncIterable<SnapshotPage>,
  asPacked: boolean,
): Promise<void> {
  for await (const page of pages) {
    const isPacked = asPacked && page.packed !== undefined;
    for (const chunk of isPacked ? [packedChunk(page, page.packed)] : toChunks(page)) {
      await to.send(chunk, isPacked ? page.onSent : undefined);
      if (to.over) return;
    }
  }
  to.end();
}

/** Parameters of a pull. */
export interface Pull {
  readonly peer: NodeId;
  readonly address: string | undefined;
  readonly security: Security;
  readonly request: Init<PullSnapshotRequest>;
  readonly silenceMs: number;
  /** Called when an interrupted snapshot is resumed. */
  readonly resumed: (received: number, reason: string) => void;
}

/** Progress of a pull, across reconnections. */
interface Progress {
  snapshot: string;
  received: number;
  failures: number;
}

const mostFailures = 5;
const retryPause = { firstMs: 50, lastMs: Infinity };

/**
 * Pulls a snapshot and yields its pages. After a broken stream or a damaged chunk it resumes the same snapshot; if the
 * peer has deleted that, it starts a new one. Throws the last error after five failures without progress.
 */
export async function* pullFrom(pull: Pull): AsyncGenerator<SnapshotPage> {
  const progress: Progress = { snapshot: "", received: 0, failures: 0 };
  for (;;) {
    try {
      yield* pullOnce(pull, progress);
      return;
    } catch (error) {
      const lost = error instanceof UserError && error.code === "NOT_FOUND";
      const broken = error instanceof WireError || (error instanceof UserError && error.code === "UNREACHABLE");
      if (progress.snapshot === "" || !(lost || broken) || ++progress.failures > mostFailures) {
        throw error instanceof WireError
          ? new UserError("FAILED", `the snapshot from ${pull.address ?? "nowhere"} is damaged: ${error.message}`)
          : error;
      }
      if (lost) Object.assign(progress, { snapshot: "", received: 0 });
      else pull.resumed(progress.received, error.message);
      await new Promise((resolve) => setTimeout(resolve, backoffMs(retryPause, progress.failures)));
    }
  }
}

/** Pulls pages over one stream. Throws if the stream ends before the last page. */
async function* pullOnce(
  { peer, address, security, request, silenceMs }: Pull,
  progress: Progress,
): AsyncGenerator<SnapshotPage> {
  if (address === undefined) throw new UserError("UNREACHABLE", `the address of node ${peer} is not known here`);
  const asked = { ...request, packed: true, resume: progress.snapshot, received: progress.received };
  const stream = new DialledStream({
    address: parseAddress(address),
    security,
    node: peer,
    path,
    silenceMs: peerSilenceMs,
    window: windowBytes,
    readBytes,
  });
  const answers = new AnswerReader(stream, requestSerialize(asked));
  let silent = false;
  const errorOf = (reason: Refusal): Error =>
    silent
      ? new UserError("UNREACHABLE", `the snapshot from ${address} was silent for ${silenceMs} ms`)
      : asUserError(reason, address);
  const assembly = new PageAssembly(progress);
  try {
    for (;;) {
      const timer = setTimeout(() => {
        silent = true;
        answers.failed({ code: status.DEADLINE_EXCEEDED, details: "silence" });
      }, silenceMs);
      const answer = await answers.next(errorOf).finally(() => clearTimeout(timer));
      if (answer === undefined)
        throw new UserError("UNREACHABLE", `the snapshot from ${address} ended before its last page`);
      const chunk = responseDeserialize(answer);
      const page = assembly.add(chunk);
      if (page !== undefined) yield page;
      if (chunk.last) return;
    }
  } finally {
    stream.abort();
  }
}

/** Assembles pages from chunks. In a snapshot without an id, each chunk is a page. */
class PageAssembly {
  readonly #progress: Progress;
  #rows: Row[] = [];
  #head: Pick<SnapshotPage, "applied" | "clock"> | null = null;
  #expectsHead: boolean;

  constructor(progress: Progress) {
    this.#progress = progress;
    this.#expectsHead = progress.snapshot === "";
  }

  add(chunk: SnapshotChunk): SnapshotPage | undefined {
    const { applied, packed, last, checksum, number, snapshot } = chunk;
    // A chunk has rows in one of two forms. Do not include the empty one in the checksum: for an empty buffer without
    // an address, zlib restarts at 0.
    const rows = packed.length > 0 ? packed : chunk.rows;
    if (checksum !== 0 && crc32(rows, crc32(applied)) !== checksum)
      throw new WireError("the checksum of a chunk does not hold");
    const page = toPage(chunk, this.#expectsHead);
    this.#expectsHead = false;
    if (snapshot === "") return page;
    if (page.applied !== null) this.#head = page;
    for (const row of page.rows) this.#rows.push(row);
    if (number === 0 && page.packed !== undefined) throw new WireError("a packed page is one chunk");
    if (number === 0) return undefined;
    if (number !== this.#progress.received + 1)
      throw new WireError(`page ${number} follows page ${this.#progress.received}`);
    Object.assign(this.#progress, { snapshot, received: number, failures: 0 });
    const whole = { applied: null, ...this.#head, rows: this.#rows, last, ...packedOf(page) };
    this.#rows = [];
    this.#head = null;
    return whole;
  }
}

const packedOf = ({ packed, checksum }: SnapshotPage): Pick<SnapshotPage, "packed" | "checksum"> =>
  packed === undefined ? {} : { packed, checksum };

function asUserError(reason: Refusal, address: string): UserError {
  return (
    fromStatus(reason) ?? new UserError("UNREACHABLE", `the snapshot from ${address} broke off: ${reason.details}`)
  );
}

/**
 * Converts a chunk with a valid checksum to a page. The page gets the checksum only if the chunk contains nothing but
 * rows.
 */
function toPage({ applied, rows: json, packed, last, checksum }: SnapshotChunk, first: boolean): SnapshotPage {
  if (first !== applied.length > 0) throw new WireError("the applied state comes in the first chunk and there only");
  const known = first || checksum === 0 ? undefined : checksum;
  const rows = packed.length > 0 ? { rows: [], packed, checksum: known } : { rows: toRows(parse(json)) };
  if (!first) return { applied: null, ...rows, last };
  const head = parse(applied);
  return { applied: toApplied(head), ...rows, last, clock: isObject(head) ? toIndex(head["clock"] ?? 0) : 0 };
}

function parse(bytes: Buffer): unknown {
  const value = parseJson(bytes.toString());
  if (value === undefined) throw new WireError("a chunk is not valid JSON");
  return value;
}

function toRows(value: unknown): readonly Row[] {
  if (!Array.isArray(value)) throw new WireError("the rows are not a list");
  return value.map((row: unknown) => {
    if (!Array.isArray(row) || row.length !== 3 || !row.every((part) => typeof part === "string")) {
      throw new WireError("a row does not consist of a table, a key and a value");
    }
    const [table, key, text] = row as [string, string, string];
    return { table, key, value: text };
  });
}

const isObject = (value: unknown): value is Record<string, unknown> => typeof value === "object" && value !== null;

function toIndex(value: unknown): number {
  if (typeof value !== "number" || !Number.isSafeInteger(value) || value < 0)
    throw new WireError("an index is not a whole number");
  return value;
}

function toMembers(value: unknown): readonly Member[] {
  if (!Array.isArray(value)) throw new WireError("the members are not a list");
  return value.map((member: unknown) => {
    if (!isObject(member)) throw new WireError("a member is not an object");
    const { id, name, address } = member;
    if (typeof id !== "string" || typeof name !== "string" || typeof address !== "string") {
      throw new WireError("a member has no id, name and address");
    }
    return { id, name, address, ...toFlag(member, "standby"), ...toFlag(member, "preferred") };
  });
}

function toFlag<Flag extends string>(member: Record<string, unknown>, flag: Flag): { [one in Flag]?: true } {
  const value = member[flag];
  if (value === undefined) return {};
  if (value !== true) throw new WireError(`a member's mark ${flag} is not true`);
  return { [flag]: true } as { [one in Flag]?: true };
}

function toConfiguration({ voters, learners, outgoing }: Record<string, unknown>): Configuration {
  const sets = { voters: toMembers(voters), learners: toMembers(learners) };
  return outgoing === undefined ? sets : { ...sets, outgoing: toMembers(outgoing) };
}

function toApplied(value: unknown): AppliedState {
  if (!isObject(value) || !isObject(value["configuration"])) throw new WireError("the applied state is not an object");
  return {
    index: toIndex(value["index"]),
    term: toIndex(value["term"]),
    configuration: toConfiguration(value["configuration"]),
    configurationIndex: toIndex(value["configurationIndex"]),
  };
}
