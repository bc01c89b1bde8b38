/** Reads the questions of guests, and writes the answers about VMs (RFC 1035). Other answers are not read. */

export interface Question {
  /** In lower case. */
  readonly labels: readonly string[];
  readonly type: number;
  /** Where the question ends in its message. */
  readonly end: number;
}

/** The VMs of a network. */
export interface Zone {
  readonly network: string;
  readonly addresses: ReadonlyMap<string, string>;
  readonly names: ReadonlyMap<string, string>;
}

export const failures = { server: 2, noSuchName: 3, refused: 5 } as const;

const types = { a: 1, ptr: 12, any: 255 } as const;
const headBytes = 12;
/** Short, because a name may be given to another VM. */
const ttlSeconds = 5;

export function zoneOf(network: string, addresses: Readonly<Record<string, string>>): Zone {
  const entries = Object.entries(addresses);
  return { network, addresses: new Map(entries), names: new Map(entries.map(([name, address]) => [address, name])) };
}

/** Returns the question of a standard query; null for every other message. */
export function questionOf(message: Buffer): Question | null {
  if (message.length < headBytes || (message.readUInt8(2) & 0xf8) !== 0 || message.readUInt16BE(4) !== 1) return null;
  const labels: string[] = [];
  let at = headBytes;
  for (let length = message[at]; length !== 0; length = message[at]) {
    // Nothing stands before the question, so it has no pointer.
    if (length === undefined || length > 63 || at + length > headBytes + 253) return null;
    labels.push(message.toString("latin1", at + 1, at + 1 + length).toLowerCase());
    at += 1 + length;
  }
  return at + 5 > message.length ? null : { labels, type: message.readUInt16BE(at + 1), end: at + 5 };
}

/**
 * Answers `db`, `db.lan.internal` and the reverse question for its address. Returns null if the name belongs to none of
 * the zones. If two zones have a short name, the first one counts.
 */
export function answerFromZones(query: Buffer, question: Question, zones: readonly Zone[]): Buffer | null {
  const { labels, type } = question;
  const [first = ""] = labels;
  const found = (wanted: number, data: Buffer): Buffer =>
    reply(query, question, 0, type === wanted || type === types.any ? record(wanted, data) : null);
  if (labels.length === 6 && labels[4] === "in-addr" && labels[5] === "arpa") {
    const address = labels.slice(0, 4).reverse().join(".");
    const zone = zones.find(({ names }) => names.has(address));
    const name = zone?.names.get(address);
    return zone === undefined || name === undefined
      ? null
      : found(types.ptr, nameBytes(name, zone.network, "internal"));
  }
  const zone =
    labels.length === 1
      ? zones.find(({ addresses }) => addresses.has(first))
      : zones.find(({ network }) => labels.at(-1) === "internal" && labels.at(-2) === network);
  if (zone === undefined) return null;
  if (labels.length === 2) return reply(query, question, 0, null);
  const address = labels.length <= 3 ? zone.addresses.get(first) : undefined;
  if (address === undefined) return failure(query, question, failures.noSuchName);
  return found(types.a, Buffer.from(address.split(".").map(Number)));
}

export function failure(query: Buffer, question: Question, code: number): Buffer {
  return reply(query, question, code, null);
}

/** Returns whether a message is a response with the question of the query. */
export function isResponseTo(message: Buffer, query: Buffer, { end }: Question): boolean {
  const isResponse = ((message[2] ?? 0) & 0x80) !== 0;
  return isResponse && message.subarray(headBytes, end).equals(query.subarray(headBytes, end));
}

function reply(query: Buffer, { end }: Question, code: number, answer: Buffer | null): Buffer {
  const head = Buffer.from(query.subarray(0, end));
  const isAuthoritative = code === 0 || code === failures.noSuchName;
  head.writeUInt8(0x80 | (isAuthoritative ? 4 : 0) | (query.readUInt8(2) & 1), 2);
  head.writeUInt8(0x80 | code, 3);
  head.fill(0, 6, headBytes);
  if (answer === null) return head;
  head.writeUInt16BE(1, 6);
  return Buffer.concat([head, answer]);
}

/** Its name points to that of the question. */
function record(type: number, data: Buffer): Buffer {
  return Buffer.concat([Buffer.of(0xc0, headBytes, 0, type, 0, 1, 0, 0, 0, ttlSeconds, 0, data.length), data]);
}

function nameBytes(...labels: readonly string[]): Buffer {
  return Buffer.concat([...labels, ""].flatMap((label) => [Buffer.of(label.length), Buffer.from(label)]));
}
