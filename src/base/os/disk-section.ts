/**
 * The protocol by which workers and backups read a disk, in chunks of 1 MiB. The receiver names a *section* of the disk
 * with the hashes of its own chunks, and the sender answers with the chunks that differ.
 *
 * A sparse request leaves out the holes, so its section may be of any length. The sender ends it after
 * `sectionChunks` chunks that either side has. A sender also answers dense requests, which have a hash for each chunk.
 */

import { createHash } from "node:crypto";

import { UserError } from "../errors.ts";

export const hashBytes = 32;
/** Most chunks that one request reads. It limits the hashes that both sides keep in memory. */
export const sectionChunks = 256;
/** Stands for a chunk of zeros. Nobody writes to it. */
export const holeHash = new Uint8Array(hashBytes);

/** The chunks from `first` up to, but without, `until`. */
export interface Section {
  readonly first: number;
  readonly until: number;
  /** The SHA-256 of each chunk that contains more than zeros, by its number. */
  readonly hashes: ReadonlyMap<number, Uint8Array>;
}

/** `hashes` has those of `places`, one after another. All other chunks before `until` are holes. */
interface SparseHashes {
  readonly until: number;
  readonly places: readonly number[];
  readonly hashes: Uint8Array;
}

/** Without `hashes` and `sparse`, it asks only for the size. */
export interface SectionRequest {
  readonly first: number;
  /** Dense: the hashes of all chunks, one after another. */
  readonly hashes: Uint8Array;
  readonly sparse?: SparseHashes | null;
}

export interface SectionEnd {
  readonly kind: "end";
  /** In the answer to a sparse request: `until` of the sender's section. */
  readonly place: number;
  /** The hash of the sender's section. */
  readonly sha256: Uint8Array;
}

/** Part of the answer to a `SectionRequest`. */
export type VolumePiece =
  /** Always the first part. */
  | { readonly kind: "size"; readonly bytes: number }
  /** A chunk that differs. `data` is empty if the chunk contains only zeros. */
  | { readonly kind: "chunk"; readonly place: number; readonly sha256: Uint8Array; readonly data: Uint8Array }
  /** Always the last part. */
  | SectionEnd;

export type Chunk = Extract<VolumePiece, { kind: "chunk" }>;

export const sizeRequest: SectionRequest = { first: 0, hashes: new Uint8Array(0) };

export function asksForSize(request: SectionRequest): boolean {
  return request.hashes.length === 0 && !isSparse(request);
}

export function isSparse({ sparse = null }: SectionRequest): boolean {
  return sparse !== null;
}

export function isHole(sha256: Uint8Array): boolean {
  return Buffer.compare(sha256, holeHash) === 0;
}

/** Records the hash of a chunk in the hashes of a section. */
export function setHash(hashes: Map<number, Uint8Array>, chunkIndex: number, sha256: Uint8Array): void {
  if (isHole(sha256)) hashes.delete(chunkIndex);
  else hashes.set(chunkIndex, Uint8Array.from(sha256));
}

export function slotOf(hashes: Uint8Array, slot: number): Uint8Array {
  return hashes.subarray(slot * hashBytes, (slot + 1) * hashBytes);
}

/** Returns the numbers of the chunks that contain more than zeros, in order. */
export function dataChunksOf({ hashes }: Section): readonly number[] {
  return [...hashes.keys()].sort((one, other) => one - other);
}

export function partOf({ hashes }: Section, first: number, until: number): Section {
  return {
    first,
    until,
    hashes: new Map([...hashes].filter(([chunkIndex]) => first <= chunkIndex && chunkIndex < until)),
  };
}

/** Returns the section as the receiver has it. */
export function sectionIn({ first, hashes: dense, sparse = null }: SectionRequest): Section {
  const listed = sparse?.hashes ?? dense;
  const count = sparse?.places.length ?? Math.floor(dense.length / hashBytes);
  const until = sparse?.until ?? first + count;
  const chunkIndexes = sparse?.places ?? Array.from({ length: count }, (_, slot) => first + slot);
  if (
    listed.length !== count * hashBytes ||
    until <= first ||
    chunkIndexes.some((chunkIndex) => chunkIndex < first || chunkIndex >= until)
  )
    throw new UserError("INVALID_ARGUMENT", "the request for a section of a disk is malformed");
  const hashes = new Map<number, Uint8Array>();
  for (const [slot, chunkIndex] of chunkIndexes.entries()) setHash(hashes, chunkIndex, slotOf(listed, slot));
  return { first, until, hashes };
}

function sparseRequest(section: Section): SectionRequest & { readonly sparse: SparseHashes } {
  const chunkIndexes = dataChunksOf(section);
  const hashes = Buffer.concat(chunkIndexes.map((chunkIndex) => section.hashes.get(chunkIndex) ?? holeHash));
  return { ...sizeRequest, first: section.first, sparse: { until: section.until, places: chunkIndexes, hashes } };
}

function denseRequest({ first, until, hashes }: Section): SectionRequest {
  const dense = new Uint8Array((until - first) * hashBytes);
  for (const [chunkIndex, sha256] of hashes) dense.set(sha256, (chunkIndex - first) * hashBytes);
  return { first, hashes: dense };
}

/** Returns the last part of the answer to `request`. Its hash also covers where the holes and the section end. */
export function endOf(request: SectionRequest, own: Section): SectionEnd {
  const hash = createHash("sha256");
  if (!isSparse(request)) return { kind: "end", place: 0, sha256: hash.update(denseRequest(own).hashes).digest() };
  const { until, places, hashes } = sparseRequest(own).sparse;
  return {
    kind: "end",
    place: until,
    sha256: hash.update(`${own.first} ${places} ${until}\n`).update(hashes).digest(),
  };
}

export interface SectionFailures {
  /** The answer is wrong at this chunk, or in the section that begins there. */
  readonly damaged: (chunkIndex: number) => Error;
  readonly brokenOff: () => Error;
}

export type AskSection = (request: SectionRequest) => AsyncIterable<VolumePiece>;

/** Converts the message that carries a piece. */
export function pieceOf(message: Omit<Chunk, "kind"> & { readonly kind: string; readonly bytes: number }): VolumePiece {
  const { kind, bytes, place, sha256, data } = message;
  if (kind === "size") return { kind, bytes };
  if (kind === "chunk") return { kind, place, sha256, data };
  return { kind: "end", place, sha256 };
}

/** The receiver's side. */
export class SectionClient {
  readonly #ask: AskSection;
  readonly #failures: SectionFailures;

  constructor(ask: AskSection, failures: SectionFailures) {
    this.#ask = ask;
    this.#failures = failures;
  }

  /**
   * Sends one request for the beginning of `known`, and calls `take` with each part of the answer but the last one.
   * Returns the sender's section, which may end before `known`. The caller verifies the data of each chunk.
   */
  async fetch(known: Section, take: (piece: VolumePiece) => Promise<void>): Promise<Section> {
    const { first } = known;
    const asked = partOf(known, first, known.until);
    const { damaged, brokenOff } = this.#failures;
    const request = sparseRequest(asked);
    const hashes = new Map(asked.hashes);
    let found: Section | undefined;
    let behindChunks = first + 1;
    for await (const piece of this.#ask(request)) {
      if (piece.kind === "chunk") {
        if (piece.place < first || piece.place >= asked.until) throw damaged(piece.place);
        setHash(hashes, piece.place, piece.sha256);
        behindChunks = Math.max(behindChunks, piece.place + 1);
      }
      if (piece.kind !== "end") await take(piece);
      else {
        found = partOf({ ...asked, hashes }, first, piece.place);
        const fits = behindChunks <= found.until && found.until <= asked.until;
        if (!fits || Buffer.compare(piece.sha256, endOf(request, found).sha256) !== 0) throw damaged(first);
      }
    }
    if (found === undefined) throw brokenOff();
    return found;
  }
}
