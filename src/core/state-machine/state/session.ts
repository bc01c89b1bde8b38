/**
 * Client sessions, which ensure that a repeated request is applied only once (rows P6, R6; Ongaro's dissertation, 6.3).
 * They are stored in rows, so snapshots contain them, and they do not depend on time.
 *
 * A row contains the replies to 16 consecutive sequence numbers. Its key is `client/⌊sequence / 16⌋`, and its value is
 *
 *     [index of the last use, floor, [sequence, index, value] or [sequence, index, code, message, items?] …]
 *
 * A message is a text at level 1, and a phrase from level 2 on (`phrase.ts`). From level 3 on, the hash of the request
 * follows the index (`request-hash.ts`), and a value that consists only of a version is stored as that number.
 *
 * Alternatives are more expensive: with 256 requests in flight, one row for each client costs 5 kB per entry. One row
 * for each request doubles the rows of a transaction, and each must be deleted again. The floor of a session is that in
 * the row that was written last.
 */

import type { ErrorCode } from "../../../base/errors.ts";
import { assert, present } from "../../../base/assert.ts";
import { type BatchItem, type Envelope, type Refusal, type Reply, sessionWindow } from "../model/commands.ts";
import { refuse, type Decision } from "../model/decision.ts";
import {
  absorbNumber,
  absorbPart,
  absorbPut,
  addLanes,
  beginHash,
  endHash,
  subtractLanes,
  tableSeed,
  type Lanes,
} from "../tables/hash.ts";
import { levelOf, sharedRequestLevel } from "../model/level.ts";
import { localClientOf, requesterOf } from "../model/access/requester.ts";
import type { Text } from "../texts/phrase.ts";
import { requestHashes } from "../tables/request-hash.ts";
import { StoredRow, type RowChange, type RowText } from "../tables/row-change.ts";
import type { ReplicatedState, Store } from "./state.ts";
import { textOf } from "../texts/wording.ts";

/** Maximum number of sessions. The one that has been unused for the longest time is displaced first. */
const sessionLimit = 10_000;

const chunkSpan = 16;
/** From this version on, one number cannot encode both the version and the hash of the request. */
const versionsBesideHash = 2 ** 53 / (requestHashes * chunkSpan);
const tableName = "session";
const seed = tableSeed(tableName);

/** A row of the table. It is also the change that is passed to the storage. */
class Chunk extends StoredRow implements Lanes {
  low = 0;
  high = 0;
  readonly table = tableName;
  readonly key: string;
  lastIndex = 0;
  floor = 0;
  /** The replies as the row contains them, each after a comma. It only grows. Null after the row was deleted. */
  #body: string | null = "";
  /**
   * Replies to puts that are not in `#body` yet: for each the index, and a number that combines the version with the
   * position of the sequence number in the row. Nearly all of them are acknowledged and deleted before the text is
   * needed.
   */
  readonly #puts: number[] = [];
  /** True if the numbers in `#puts` also contain the hashes of the requests. */
  #hasHashes = false;
  /** Unfinished hash of the key and the body, so that adding a reply costs only its own length. */
  readonly bodyHash: Lanes = { low: 0, high: 0 };
  /**
   * One bit for each sequence number that has a reply. The reply itself is read from the body, because it is rarely
   * needed.
   */
  answered = 0;

  constructor(key: string) {
    super();
    this.key = key;
    beginHash(this.bodyHash, seed, key);
  }

  get value(): string | null {
    return this.#body === null ? null : `[${this.lastIndex},${this.floor}${this.#wholeBody()}]`;
  }

  /** Appends the replies in `#puts` to the body, and returns it. */
  #wholeBody(): string {
    const first = Number(this.key.slice(this.key.lastIndexOf("/") + 1)) * chunkSpan;
    for (let at = 0; at < this.#puts.length; at += 2) {
      const [index, packed] = this.#puts.slice(at, at + 2) as [number, number];
      const sequence = first + (packed % chunkSpan);
      const rest = Math.floor(packed / chunkSpan);
      this.#body += this.#hasHashes
        ? `,[${sequence},${index},${rest % requestHashes},${Math.floor(rest / requestHashes)}]`
        : `,[${sequence},${index},{"version":${rest}}]`;
    }
    this.#puts.length = 0;
    return this.#body ?? "";
  }

  get isGone(): boolean {
    return this.#body === null;
  }

  has(sequence: number): boolean {
    return (this.answered & (1 << (sequence % chunkSpan))) !== 0;
  }

  answer(sequence: number): void {
    this.answered |= 1 << (sequence % chunkSpan);
  }

  reply(sequence: number): StoredReply | undefined {
    if (!this.has(sequence)) return undefined;
    const [, , ...stored] = JSON.parse(this.value ?? "[]") as [number, number, ...StoredReply[]];
    return present(
      stored.find(([of]) => of === sequence),
      "a request that was answered has its reply in the row",
    );
  }

  /**
   * Appends the reply to a put. The result is the same as that of `extend` with its text. `request` is null before
   * level 3.
   */
  extendByPut(sequence: number, index: number, request: number | null, version: number, floor: number): void {
    this.willChange();
    if (this.#hasHashes !== (request !== null)) {
      this.#body = this.#wholeBody();
      this.#hasHashes = request !== null;
    }
    const answer = request === null ? version : version * requestHashes + request;
    this.#puts.push(index, answer * chunkSpan + (sequence % chunkSpan));
    absorbPut(this.bodyHash, sequence, index, request, version);
    this.#settle(index, floor);
  }

  /** Appends replies and updates the hash of the row. */
  extend(replies: string, lastIndex: number, floor: number): void {
    this.willChange();
    this.#body = this.#wholeBody() + replies;
    absorbPart(this.bodyHash, replies);
    this.#settle(lastIndex, floor);
  }

  #settle(lastIndex: number, floor: number): void {
    this.lastIndex = lastIndex;
    this.floor = floor;
    this.low = this.bodyHash.low;
    this.high = this.bodyHash.high;
    absorbNumber(this, lastIndex);
    absorbNumber(this, floor);
    endHash(this);
  }

  clear(): void {
    this.willChange();
    this.#body = null;
    this.#puts.length = 0;
  }
}

export interface Session {
  readonly client: string;
  /** For the session of a user: the client id that it would have without a key. Otherwise null. */
  readonly localClient: string | null;
  /** Index of the last entry of this session. */
  lastIndex: number;
  /** Requests below this number are never applied: their replies were acknowledged or are too old. It only grows. */
  floor: number;
  readonly chunks: Map<number, Chunk>;
}

/**
 * Looks up a request in its session. Returns the stored reply, or a refusal if the reply was deleted or belongs to a
 * different request, or undefined if the request must be applied.
 */
export function findReply(state: ReplicatedState, envelope: Envelope, index: number): Reply | undefined {
  const { client } = envelope;
  const level = levelOf(state);
  const session = sessionOf(state, client);
  const reply = session && replyIn(session, envelope, index, level);
  if (reply !== undefined) return reply;
  const localClient = session === undefined ? localClientOf(client) : session.localClient;
  const other = level < sharedRequestLevel ? undefined : replyToOtherIdentity(state, envelope, localClient, index);
  if (other !== undefined || session !== undefined || !wasDisplaced(state, envelope, level)) return other;
  return refusalOf(refuse("SESSION_EXPIRED", "session-displaced", client), index, level);
}

function sessionOf(state: ReplicatedState, client: string): Session | undefined {
  return state.sessions.get(client) ?? state.singleUse.get(client);
}

function replyIn(session: Session, envelope: Envelope, index: number, level: number): Reply | undefined {
  const { client, sequence, request = 0 } = envelope;
  if (sequence < session.floor)
    return refusalOf(refuse("SESSION_EXPIRED", "request-forgotten", client, sequence), index, level);
  const stored = session.chunks.get(chunkOf(sequence))?.reply(sequence);
  if (stored === undefined) return undefined;
  const [answered, reply] = replyFrom(stored, level);
  return answered === request || answered === 0 || request === 0
    ? reply
    : refusalOf(refuse("REQUEST_ID_REUSED", "request-id-reused", client, sequence), index, level);
}

/**
 * A program may reach one node with the key of a user, and the node of its own machine without a key. Returns the reply
 * to the same request with the same id under the other of these identities. Two users share nothing.
 */
function replyToOtherIdentity(
  state: ReplicatedState,
  envelope: Envelope,
  localClient: string | null,
  index: number,
): Reply | undefined {
  const others = localClient === null ? state.userSessions.get(envelope.client) : [sessionOf(state, localClient)];
  if (others === undefined) return undefined;
  for (const session of others) {
    // Hashes of requests can be forged. An operator who knows the next id of an admin must not prevent a removal.
    if (session === undefined || (envelope.command.kind.startsWith("user-") && !isOfAdmin(state, session))) continue;
    const reply = replyIn(session, envelope, index, levelOf(state));
    if (reply !== undefined && (reply.ok || reply.code !== "REQUEST_ID_REUSED")) return reply;
  }
  return undefined;
}

function isOfAdmin({ credentials }: ReplicatedState, { client }: Session): boolean {
  const requester = requesterOf(client);
  if (requester.kind !== "user") return true;
  const users = credentials.keys().map((key) => credentials.peek(key)?.user);
  return users.some((user) => user?.number === requester.number && user.role === "admin");
}

/** Creates a session, and adds it to the view of the sessions of users. */
function openSession(store: Store, client: string): Session {
  const localClient = localClientOf(client);
  const session: Session = { client, localClient, lastIndex: 0, floor: 0, chunks: new Map() };
  if (localClient === null) return session;
  // The order must be the same after a restart.
  const all = [...(store.userSessions.get(localClient) ?? []), session];
  store.userSessions.set(
    localClient,
    all.sort((one, other) => (one.client < other.client ? -1 : 1)),
  );
  return session;
}

function forgetUserSession(store: Store, session: Session): void {
  const { localClient } = session;
  if (localClient === null) return;
  const others = store.userSessions.get(localClient)?.filter((other) => other !== session) ?? [];
  if (others.length === 0) store.userSessions.delete(localClient);
  else store.userSessions.set(localClient, others);
}

/**
 * Stores the reply to a request that was just applied, and deletes the replies that the client has acknowledged. A new
 * session may displace another one. Returns the row of the reply.
 */
export function storeReply(
  store: Store,
  envelope: Envelope,
  reply: Reply,
  decision: Decision,
  changes: RowChange[],
): RowChange {
  const { client, sequence, acknowledged } = envelope;
  const session = use(store, client, sequence, reply.index, changes);
  const floor = Math.max(session.floor, acknowledged, sequence - sessionWindow + 1);
  if (chunkOf(floor) !== chunkOf(session.floor)) deleteChunks(store, session, chunkOf(floor), changes);
  session.floor = floor;
  const number = chunkOf(sequence);
  let chunk = session.chunks.get(number);
  if (chunk === undefined) {
    chunk = new Chunk(`${client}/${number}`);
    session.chunks.set(number, chunk);
  }
  assert(!chunk.has(sequence), "a request is applied once");
  subtractLanes(store.sum, chunk);
  chunk.answer(sequence);
  const version = reply.ok ? versionIn(reply.value) : null;
  const request = levelOf(store) < 3 ? null : (envelope.request ?? 0);
  if (version === null || (request !== null && version >= versionsBesideHash))
    chunk.extend(replyText(store, sequence, request, reply, decision), reply.index, floor);
  else chunk.extendByPut(sequence, reply.index, request, version, floor);
  addLanes(store.sum, chunk);
  return chunk;
}

/** Returns the rows of all sessions, in order. */
export function* sessionRows(store: Store): Generator<RowText> {
  for (const client of [...store.sessions.keys(), ...store.singleUse.keys()].sort()) {
    const session = present(store.sessions.get(client) ?? store.singleUse.get(client), "each client has its session");
    for (const { table, key, value } of chunksInOrder(session)) yield { table, key, value };
  }
}

/** Loads a stored row; throws if it is invalid. Call `settleSessions` after the last one. */
export function loadChunk(store: Store, key: string, text: string): void {
  const client = key.slice(0, key.lastIndexOf("/"));
  const number = Number(key.slice(key.lastIndexOf("/") + 1));
  const [lastIndex, floor, ...stored] = JSON.parse(text) as [number, number, ...StoredReply[]];
  const chunk = new Chunk(key);
  const replies = stored.length === 0 ? "" : text.slice(text.indexOf(",", text.indexOf(",") + 1), -1);
  for (const [sequence] of stored) chunk.answer(sequence);
  chunk.extend(replies, lastIndex, floor);
  chunk.release();
  addLanes(store.sum, chunk);
  let session = store.sessions.get(client);
  if (session === undefined) {
    session = openSession(store, client);
    store.sessions.set(client, session);
  }
  session.chunks.set(number, chunk);
  if (lastIndex > session.lastIndex) {
    session.lastIndex = lastIndex;
    session.floor = floor;
  }
}

/** Sorts the loaded sessions by their last use, as both Maps require. Returns the index of the latest use. */
export function settleSessions(store: Store): number {
  const sessions = [...store.sessions.values()].sort((one, other) => one.lastIndex - other.lastIndex);
  store.sessions.clear();
  for (const session of sessions)
    (isSingleUse(session) ? store.singleUse : store.sessions).set(session.client, session);
  return sessions.at(-1)?.lastIndex ?? 0;
}

/** Returns whether request 1 is the only one that the session has had. */
function isSingleUse({ chunks }: Session): boolean {
  return chunks.size === 1 && chunks.get(0)?.answered === 1 << 1;
}

/**
 * Returns the session and marks it as the one used last. A new session may displace the one that has been unused for
 * the longest time.
 */
function use(store: Store, client: string, sequence: number, index: number, changes: RowChange[]): Session {
  let session = store.sessions.get(client);
  if (session !== undefined && session.lastIndex === store.lastIndex) {
    // It is the last one in the Map already.
    session.lastIndex = index;
    return session;
  }
  const isKnown = store.sessions.delete(client);
  session ??= store.singleUse.get(client);
  const isSecondUse = !isKnown && store.singleUse.delete(client);
  if (session === undefined) {
    session = openSession(store, client);
    if (store.sessions.size + store.singleUse.size >= sessionLimit) displaceOldest(store, changes);
  }
  session.lastIndex = index;
  (isKnown || isSecondUse || sequence !== 1 ? store.sessions : store.singleUse).set(client, session);
  return session;
}

/**
 * Evicts a session for a new one. Each write from the command line is a client of its own. From level 3 on, such
 * clients displace each other while they are more than half of all sessions, so that they cannot displace a program
 * that writes rarely.
 */
function displaceOldest(store: Store, changes: RowChange[]): void {
  const [used] = store.sessions.values();
  const [once] = store.singleUse.values();
  const isOnce =
    levelOf(store) < 3
      ? (once?.lastIndex ?? Infinity) < (used?.lastIndex ?? Infinity)
      : store.singleUse.size > sessionLimit / 2;
  const oldest = present(isOnce ? once : used, "there are as many sessions as there may be");
  deleteChunks(store, oldest, Number.MAX_SAFE_INTEGER, changes);
  (isOnce ? store.singleUse : store.sessions).delete(oldest.client);
  forgetUserSession(store, oldest);
  const scalar = isOnce && levelOf(store) >= 3 ? "displacedOnceIndex" : "displacedIndex";
  changes.push(store.scalars.set(scalar, oldest.lastIndex));
}

/**
 * Returns whether an unknown session may have been displaced: it was opened before the last use of a displaced session.
 * A repeated request contains the index at which its session was opened. Before level 3, a request without this index
 * is refused as well if its client has acknowledged replies. This also affects programs that write rarely.
 */
function wasDisplaced(state: ReplicatedState, { sequence, opened, acknowledged }: Envelope, level: number): boolean {
  const displacedIndex = state.scalars.get("displacedIndex");
  if (level < 3 && opened === undefined) return displacedIndex !== undefined && acknowledged > 1;
  if (opened === undefined) return false;
  // A session that was used once can only have had request 1.
  const onceIndex = sequence === 1 ? (state.scalars.get("displacedOnceIndex") ?? 0) : 0;
  return opened < Math.max(displacedIndex ?? 0, onceIndex);
}

/** Deletes the rows below chunk `end`, in order. */
function deleteChunks(store: Store, session: Session, end: number, changes: RowChange[]): void {
  for (const number of [...session.chunks.keys()].sort((one, other) => one - other)) {
    const chunk = session.chunks.get(number);
    if (chunk === undefined || number >= end) return;
    subtractLanes(store.sum, chunk);
    session.chunks.delete(number);
    chunk.clear();
    changes.push(chunk);
  }
}

function chunkOf(sequence: number): number {
  return Math.floor(sequence / chunkSpan);
}

function chunksInOrder(session: Session): readonly Chunk[] {
  return [...session.chunks].sort(([one], [other]) => one - other).map(([, chunk]) => chunk);
}

/**
 * Sequence number, index, and from level 3 on the hash of the request. Then the value, or the code and the text of a
 * refusal.
 */
type StoredReply = readonly [sequence: number, index: number, ...answer: readonly unknown[]];
type StoredRefusal = readonly [ErrorCode, Text, (readonly BatchItem<Text>[])?];

/** Returns the text of a reply for its row. Refusals contain text at level 1, and phrases from level 2 on. */
function replyText(
  state: ReplicatedState,
  sequence: number,
  request: number | null,
  reply: Reply,
  decision: Decision,
): string {
  const head = request === null ? `,[${sequence},${reply.index}` : `,[${sequence},${reply.index},${request}`;
  if (reply.ok)
    return `${head},${JSON.stringify(request === null ? reply.value : (versionIn(reply.value) ?? reply.value))}]`;
  const { message, items } = decision.accepted || levelOf(state) === 1 ? reply : decision;
  const more = items === undefined ? "" : `,${JSON.stringify(items)}`;
  return `${head},"${reply.code}",${JSON.stringify(message)}${more}]`;
}

/** Returns the version if the value has no other field, as in the reply to a put; otherwise null. */
function versionIn(value: unknown): number | null {
  if (typeof value !== "object" || value === null) return null;
  for (const name in value) if (name !== "version") return null;
  const { version } = value as { readonly version?: unknown };
  return Number.isSafeInteger(version) && (version as number) >= 0 && (version as number) < 2 ** 48
    ? (version as number)
    : null;
}

/** Returns the hash of the request, or 0 if it is unknown, and the reply. */
function replyFrom([, index, ...answer]: StoredReply, level: number): readonly [request: number, reply: Reply] {
  const [first, ...others] = answer;
  // If the first element is a number, it is the hash.
  const [request, rest] = typeof first === "number" ? [first, others] : [0, answer];
  const [value] = rest;
  if (typeof value === "number") return [request, { ok: true, index, value: { version: value } }];
  if (typeof value !== "string") return [request, { ok: true, index, value }];
  const [code, message, items] = rest as unknown as StoredRefusal;
  return [request, refusalOf(items === undefined ? { code, message } : { code, message, items }, index, level)];
}

/** Returns the reply to a refused request, with the texts of a cluster at `level`. */
export function refusalOf(
  refused: { readonly code: ErrorCode; readonly message: Text; readonly items?: readonly BatchItem<Text>[] },
  index: number,
  level: number,
): Refusal {
  const { code, items } = refused;
  const message = textOf(refused.message, level);
  const plain: Refusal = { ok: false, index, code, message };
  const refusal = level === 1 || typeof refused.message === "string" ? plain : { ...plain, phrase: refused.message };
  if (items === undefined) return refusal;
  const worded = items.map((item): BatchItem =>
    item.outcome === "refused" ? { ...item, message: textOf(item.message, level) } : item,
  );
  return { ...refusal, items: worded };
}
