/**
 * Format of commands in the log. Operations on the tree, which are by far the most frequent, have a packed form. All
 * other commands, and operations that do not fit the packed form, are JSON text. The first byte distinguishes the two.
 *
 * In the packed form, numbers are varints (seven bits per byte, the lowest first), and texts are in UTF-8 after their
 * length:
 *
 *     1 · operation u8 · fields u8 · sequence · acknowledged · [opened] · client · key ·
 *     [ifVersion] · [ifValue] · [value, to the end]
 *
 * Compared with JSON text, a write on three nodes takes 8 µs less processor time and 60 bytes less.
 */

import type { ErrorCode } from "../../base/errors.ts";
import { parseJson } from "../../base/json.ts";
import { envelopeProblem } from "./check-command.ts";
import { isIdentifier, isKey, isValue } from "./model/check-value.ts";
import type { Envelope, KvOperation } from "./model/commands.ts";
import { lastLevel, levelOf } from "./model/level.ts";
import { PackedReader, PackedWriter, type KnownText, type Passage } from "./tables/packed-bytes.ts";
import { hashPackedRequest } from "./tables/request-hash.ts";
import type { ReplicatedState } from "./state/state.ts";
import { mayStay, UnreadPut } from "./tables/unread-value.ts";
import type { Phrase } from "./texts/phrase.ts";
import { phrase, textOf } from "./texts/wording.ts";

/** The result for bytes that are not a valid envelope. */
export interface NotAnEnvelope {
  readonly refused: ErrorCode;
  readonly message: string;
  readonly phrase?: Phrase;
}

const packedMarker = 1;
const operations = ["kv-put", "kv-put-if-absent", "kv-cas", "kv-delete"] as const;
const hasOpened = 1;
const hasVersion = 2;
const hasValueBefore = 4;
const hasValue = 8;

/** Returns the payload of the entry for `envelope`. */
export function encodeEnvelope(envelope: Envelope): Uint8Array {
  const operation = operations.indexOf(envelope.command.kind as KvOperation["kind"]);
  const packed = operation === -1 ? undefined : pack(envelope, envelope.command as KvOperation, operation);
  return packed ?? Buffer.from(JSON.stringify(envelope));
}

/**
 * Returns the envelope in `payload` after checking all fields, or what is wrong with it. Never throws. Accepts the
 * commands and fields of all levels; `apply` checks the level.
 */
export function decodeEnvelope(payload: Uint8Array | Passage): Envelope | NotAnEnvelope {
  return open(payload, undefined);
}

/**
 * Does the same as `decodeEnvelope` for `apply`, but checks against the level of `state`. The value of a put may stay
 * undecoded; see `unread-value.ts`.
 */
export function openEnvelope(payload: Uint8Array | Passage, state: ReplicatedState): Envelope | NotAnEnvelope {
  return open(payload, state);
}

function open(payload: Uint8Array | Passage, state: ReplicatedState | undefined): Envelope | NotAnEnvelope {
  const passage = passageOf(payload);
  const { run, start, end } = passage;
  let document: unknown;
  if (start < end && run[start] === packedMarker) {
    const isHashed = state !== undefined && levelOf(state) >= 3;
    const envelope = unpack(passage, state !== undefined, isHashed);
    if (envelope === undefined) return { refused: "INVALID_ARGUMENT", message: "the entry is cut short" };
    if (isSoundPut(envelope)) return envelope;
    // Decode the fields of an invalid put, to report what is wrong.
    document = envelope.command instanceof UnreadPut ? unpack(passage, false, isHashed) : envelope;
  } else {
    document = parseJson(run.toString("utf8", start, end));
    if (document === undefined) return { refused: "INVALID_ARGUMENT", message: "the entry is no JSON text" };
  }
  const problem = envelopeProblem(document, state === undefined ? lastLevel : levelOf(state));
  if (problem === null) return document as Envelope;
  const refusal = phrase("command-malformed", problem);
  return { refused: "INVALID_ARGUMENT", message: textOf(refusal), phrase: refusal };
}

function passageOf(payload: Uint8Array | Passage): Passage {
  if (!(payload instanceof Uint8Array)) return payload;
  return {
    run: Buffer.from(payload.buffer, payload.byteOffset, payload.byteLength),
    start: 0,
    end: payload.byteLength,
  };
}

/** The fields of any operation, before validation. */
interface Fields {
  readonly kind: unknown;
  readonly key: unknown;
  readonly value?: unknown;
  readonly ifVersion?: unknown;
  readonly ifValue?: unknown;
}

/** Returns the packed form, or undefined if the envelope does not fit it, because a field is invalid or unknown. */
function pack(
  envelope: Envelope,
  { key, value, ifVersion, ifValue }: Fields,
  operation: number,
): Uint8Array | undefined {
  const { client, sequence, acknowledged, opened, command } = envelope;
  if (!isText(client) || !isText(key) || !isNumber(sequence) || !isNumber(acknowledged)) return undefined;
  if (!(isAbsent(value) || isText(value)) || !(isAbsent(ifValue) || isText(ifValue))) return undefined;
  if (!(isAbsent(opened) || isNumber(opened)) || !(isAbsent(ifVersion) || isNumber(ifVersion))) return undefined;
  const fields =
    bit(opened, hasOpened) | bit(ifVersion, hasVersion) | bit(ifValue, hasValueBefore) | bit(value, hasValue);
  if (fieldsOf(envelope) !== (isAbsent(opened) ? 4 : 5) || fieldsOf(command) !== 2 + count(fields & ~hasOpened))
    return undefined;
  const writer = new PackedWriter(
    96 + 3 * (client.length + key.length + (value?.length ?? 0) + (ifValue?.length ?? 0)),
  );
  writer.number(packedMarker);
  writer.number(operation);
  writer.number(fields);
  writer.number(sequence);
  writer.number(acknowledged);
  if (!isAbsent(opened)) writer.number(opened);
  writer.text(client);
  writer.text(key);
  if (!isAbsent(ifVersion)) writer.number(ifVersion);
  if (!isAbsent(ifValue)) writer.text(ifValue);
  if (!isAbsent(value)) writer.lastText(value);
  return writer.toBytes();
}

/**
 * The client of the last valid put. The next put is probably from the same client, so its id need not be decoded and
 * checked again. The initial value is a valid id as well.
 */
let lastClient = known("0");

function known(text: string): KnownText {
  return { text, bytes: Buffer.from(text) };
}

/**
 * Returns true if the envelope is a valid put without optional fields, which is the most frequent command. Otherwise
 * `envelopeProblem`, which is slower, must check it.
 */
function isSoundPut({ client, sequence, acknowledged, opened, command }: Envelope): boolean {
  if (command.kind !== "kv-put" && command.kind !== "kv-put-if-absent") return false;
  if (opened !== undefined || sequence < 1 || acknowledged > sequence) return false;
  if (!Number.isSafeInteger(sequence) || isKey(command.key) !== null) return false;
  // An undecoded value is always valid; see `mayStay`.
  if (!(command instanceof UnreadPut) && (fieldsOf(command) !== 3 || isValue(command.value) !== null)) return false;
  if (client === lastClient.text) return true;
  if (isIdentifier(client) !== null) return false;
  lastClient = known(client);
  return true;
}

/**
 * Decodes the packed form. Returns undefined if bytes are missing. Does not check the values of the fields. If `unread`
 * is true, the value of a put may stay undecoded. If `hashed` is true, the envelope gets the hash of the request.
 */
function unpack(passage: Passage, unread: boolean, hashed: boolean): Envelope | undefined {
  const reader = new PackedReader(passage);
  reader.number();
  const operation = reader.number();
  const kind = operations[operation] ?? "";
  const fields = reader.number();
  const sequence = reader.number();
  const acknowledged = reader.number();
  const opened = (fields & hasOpened) === 0 ? undefined : reader.number();
  const client = reader.textLike(lastClient);
  const request = hashed
    ? hashPackedRequest((operation << 4) | (fields & ~hasOpened), passage.run, reader.at, passage.end)
    : undefined;
  const key = reader.text();
  if (
    unread &&
    fields === hasValue &&
    (kind === "kv-put" || kind === "kv-put-if-absent") &&
    mayStay(passage, reader.at)
  ) {
    if (reader.isShort) return undefined;
    const command = new UnreadPut(kind, key, passage, reader.at);
    return request === undefined
      ? { client, sequence, acknowledged, command }
      : { client, sequence, acknowledged, request, command };
  }
  const ifVersion = (fields & hasVersion) === 0 ? undefined : reader.number();
  const ifValue = (fields & hasValueBefore) === 0 ? undefined : reader.text();
  const value = (fields & hasValue) === 0 ? undefined : reader.lastText();
  if (reader.isShort) return undefined;
  const command: Record<string, unknown> = value === undefined ? { kind, key } : { kind, key, value };
  if (ifVersion !== undefined) command.ifVersion = ifVersion;
  if (ifValue !== undefined) command.ifValue = ifValue;
  const envelope: Record<string, unknown> = { client, sequence, acknowledged, command };
  if (opened !== undefined) envelope.opened = opened;
  if (request !== undefined) envelope.request = request;
  return envelope as unknown as Envelope;
}

/** Accepts only text that UTF-8 preserves. */
function isText(value: unknown): value is string {
  return typeof value === "string" && value.isWellFormed();
}

function isNumber(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0 && !Object.is(value, -0);
}

function isAbsent(value: unknown): value is undefined {
  return value === undefined;
}

function bit(field: unknown, mask: number): number {
  return field === undefined ? 0 : mask;
}

function count(bits: number): number {
  return bits === 0 ? 0 : (bits & 1) + count(bits >> 1);
}

/** Counts the fields of an object without creating a list of them. */
function fieldsOf(object: object): number {
  let fields = 0;
  for (const name in object) if (Object.hasOwn(object, name)) fields += 1;
  return fields;
}
