/**
 * Finds the user who owns the other end of a TCP connection on this machine. Linux lists both ends of such a connection
 * in /proc/net/tcp, or in tcp6 if the client uses an IPv6 socket, also for an IPv4 address.
 *
 * The kernel needs a millisecond to list a few connections, and ten for thousands. So one reading serves all
 * connections that wait for it, and pauses between readings are as long as these.
 */

import { open, read } from "node:fs";
import { endianness } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { parseIp } from "../../base/ip-address.ts";
import { fallBack, logUnexpected } from "../../base/os/expected-errors.ts";

const files = ["/proc/net/tcp", "/proc/net/tcp6"];
/** Root needs two readings, see `acceptOwner`. A connection can be missed if the list changes while it is read. */
const mostReadings = 3;
const bufferBytes = 64 * 1024;

/** Local address, remote address, user id and inode of each line. */
const lineForm = /: ([0-9A-F]+:[0-9A-F]+) ([0-9A-F]+:[0-9A-F]+) \S+ \S+ \S+ \S+ +(\d+) +\d+ (\d+) /g;

/** The addresses of a connection as this process sees them. `Socket` of `node:net` has these fields. */
export interface Ends {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  readonly localAddress?: string | undefined;
  readonly localPort?: number | undefined;
}

/** The id of a user; `unaccepted` if no process has the other end yet, or has it any more; null if it is unknown. */
type Owner = number | "unaccepted" | null;

interface Question {
  readonly answer: (owner: Owner) => void;
  /** A reading has listed the other end without a process. */
  isUnaccepted: boolean;
  /** A reading has said that root owns the connection. */
  isRoots: boolean;
}

type Questions = Map<string, Question>;

export class SocketOwners {
  /** By the addresses of the other end and this one, in the form of the kernel. */
  #waiting: Questions = new Map();
  #busy = false;

  /** Returns the id of the user whose process has connected; null if it cannot be determined. */
  async of(ends: Ends): Promise<number | null> {
    const owner = await this.find(ends);
    return owner === "unaccepted" ? null : owner;
  }

  /** Returns the owner of the other end, which may be that of the client or of the server. */
  find({ remoteAddress = "", remotePort = 0, localAddress = "", localPort = 0 }: Ends): Promise<Owner> {
    const other = addressOf(remoteAddress);
    const own = addressOf(localAddress);
    if (other === null || own === null) return Promise.resolve(null);
    return new Promise((answer) => {
      const ends = `${other}:${hex(remotePort)} ${own}:${hex(localPort)}`;
      this.#waiting.set(ends, { answer, isUnaccepted: false, isRoots: false });
      if (!this.#busy) void this.#work();
    });
  }

  async #work(): Promise<void> {
    this.#busy = true;
    while (this.#waiting.size > 0) {
      const questions = this.#waiting;
      this.#waiting = new Map();
      const startMs = performance.now();
      // Retry after a failed reading. Callers whose owner stays unknown count as unauthenticated.
      for (let reading = 0; reading < mostReadings && questions.size > 0; reading++)
        await answerByLists(questions).catch(logUnexpected);
      for (const { answer, isUnaccepted, isRoots } of questions.values())
        answer(isUnaccepted || isRoots ? "unaccepted" : null);
      await delay(performance.now() - startMs);
    }
    this.#busy = false;
  }
}

/** Reads the lists once. Answers and removes the questions whose answer is certain. */
async function answerByLists(questions: Questions): Promise<void> {
  const missing = new Set(questions.keys());
  for (const file of files) {
    if (missing.size === 0) return;
    await readPieces(file, (text) => {
      for (const [, client = "", server = "", uid, inode] of text.matchAll(lineForm)) {
        const ends = `${withoutMapping(client)} ${withoutMapping(server)}`;
        const question = questions.get(ends);
        if (question === undefined) continue;
        // Without an inode the end is closed, or not accepted yet. The kernel may then list root as the owner.
        if (inode === "0") question.isUnaccepted = true;
        else if (missing.delete(ends) && acceptOwner(question, Number(uid))) questions.delete(ends);
      }
      return missing.size > 0;
    });
  }
}

/**
 * Root must be the owner in two readings: the client may have closed its end between the moments at which the kernel
 * has read the inode and the owner. Returns whether the question is answered.
 */
function acceptOwner(question: Question, uid: number): boolean {
  const isCertain = uid !== 0 || question.isRoots;
  if (isCertain) question.answer(uid);
  else question.isRoots = true;
  return isCertain;
}

const openFile = promisify(open);
const readFile = promisify(read);

/** Descriptors of the lists. They stay open, because opening a list takes as long as reading a short one. */
const descriptors = new Map<string, Promise<number | null>>();

/** Returns null if the list cannot be opened: systemd can hide it, or the process has too many open files. */
function descriptorOf(path: string): Promise<number | null> {
  const known = descriptors.get(path);
  if (known !== undefined) return known;
  const descriptor = openFile(path, "r").catch((error: unknown) => {
    descriptors.delete(path);
    return fallBack(null, "absent", "EMFILE")(error);
  });
  descriptors.set(path, descriptor);
  return descriptor;
}

/** Passes a list to `accept` in pieces that end with a line, until that returns false. */
async function readPieces(path: string, accept: (text: string) => boolean): Promise<void> {
  const descriptor = await descriptorOf(path);
  if (descriptor === null) return;
  const buffer = Buffer.allocUnsafe(bufferBytes);
  let position = 0;
  let rest = "";
  for (;;) {
    const { bytesRead } = await readFile(descriptor, buffer, 0, buffer.length, position);
    if (bytesRead === 0) return;
    position += bytesRead;
    const text = rest + buffer.toString("latin1", 0, bytesRead);
    const end = text.lastIndexOf("\n") + 1;
    if (!accept(text.slice(0, end))) return;
    rest = text.slice(end);
  }
}

const hex = (port: number): string => port.toString(16).toUpperCase().padStart(4, "0");

/** Formats four bytes as the kernel does, which prints them as one number. */
function wordOf(bytes: readonly number[]): string {
  const ordered = endianness() === "LE" ? bytes.toReversed() : bytes;
  return Buffer.from(ordered).toString("hex").toUpperCase();
}

const zeros = "0".repeat(8);
/** The prefix of an IPv4-mapped IPv6 address, in the kernel's format. */
const mapping = `${zeros}${zeros}${wordOf([0, 0, 0xff, 0xff])}`;

function withoutMapping(address: string): string {
  return address.startsWith(mapping) ? address.slice(mapping.length) : address;
}

/** Returns an address in the form of the kernel; null if it has a zone. */
function addressOf(address: string): string | null {
  const ip = parseIp(address);
  if (ip === null) return null;
  const words = ip.value.toString(16).padStart(ip.family === 4 ? 8 : 32, "0");
  return withoutMapping(words.replace(/.{8}/g, (word) => wordOf([...Buffer.from(word, "hex")])));
}
