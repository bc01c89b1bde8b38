/** A table of the replicated state: records by key, each with the hash of its row. */

import { assert, present } from "../../../base/assert.ts";
import { addLanes, subtractLanes, tableSeed, type Lanes } from "./hash.ts";
import type { PackedLine, PackedPosition } from "./packed-page.ts";
import { PackedTexts, type PackedRows } from "./packed-texts.ts";
import { StoredRow, type RowChange, type RowText } from "./row-change.ts";
import { inOrder, type KeyRun } from "./sorted-keys.ts";
import type { TextMap } from "./split-map.ts";

/** Converts records to the text of their rows. `encode(decode(key, text))` must return `text`. */
export interface RowCodec<R> {
  encode(record: R): string;
  decode(key: string, text: string): R;
  /** Calculates the hash of the row, from its record or its text, whichever is cheaper. */
  hash(into: Lanes, seed: Lanes, key: string, record: R): void;
  /** Calculates the hash of a packed row. Returns false if the record must be decoded first. */
  hashPacked?(into: Lanes, seed: Lanes, bytes: Buffer, position: PackedPosition): boolean;
  /** Returns what the row adds to `bytes` of its table. */
  bytesOf?(record: R): number;
  /** Returns the same for a row for which `hashPacked` is true. */
  bytesOfPacked?(bytes: Buffer, position: PackedPosition): number;
}

/** The read access to a table. */
export interface ReadableTable<R> {
  readonly size: number;
  /** The sum of `RowCodec.bytesOf` for all rows. */
  readonly bytes: number;
  get(key: string): R | undefined;
  /** Returns the same as `get`, but does not unpack the row. Use it to read many rows once. */
  peek(key: string): R | undefined;
  has(key: string): boolean;
  /** Returns all keys in order. */
  keys(): readonly string[];
  /** Returns the least key. It is faster than `keys` in a table that changes often. */
  firstKey(): string | undefined;
}

/**
 * A row of a table. It is also the change that is passed to the storage: its text is created when it is written to
 * disk.
 */
export class Row<R> extends StoredRow implements Lanes {
  low = 0;
  high = 0;
  bytes = 0;
  readonly table: string;
  readonly key: string;
  #kept: R | undefined;
  protected readonly codec: RowCodec<R>;

  constructor(table: string, codec: RowCodec<R>, key: string) {
    super();
    this.table = table;
    this.codec = codec;
    this.key = key;
  }

  /** Undefined if the row was deleted. */
  get record(): R | undefined {
    return this.#kept;
  }

  set record(record: R | undefined) {
    this.willChange();
    this.#kept = record;
  }

  get value(): string | null {
    const { record } = this;
    return record === undefined ? null : this.codec.encode(record);
  }

  get isGone(): boolean {
    return this.#kept === undefined;
  }

  /** Returns whether the row has not changed since entry `index`. Tables that never pack their rows do not use it. */
  isOlderThan(_index: number): boolean {
    return false;
  }
}

/** Longer rows are not packed: as objects they take hardly more memory. */
const longestPacked = 1024;
const isAscii = /^[\0-\x7f]*$/;

/**
 * Table of records. Only `apply` and the restart write to it. `sum` is the digest of the whole state and is shared by
 * all tables.
 */
export class Table<R> implements ReadableTable<R> {
  readonly name: string;
  bytes = 0;
  /** Not `#rows`, because a planted bug of the simulator reads the order of this map. */
  protected readonly rows: TextMap<Row<R>>;
  readonly #codec: RowCodec<R>;
  readonly #kind: typeof Row<R>;
  readonly #seed: Lanes;
  readonly #sum: Lanes;
  /**
   * The row that was read last. It is often the next one to be written, because a decision reads a row before it
   * changes it.
   */
  #asked: Row<R> | undefined;
  /** Rows that are not in use, in packed form; null if there are none. `sum` includes their hashes. */
  #packed: PackedTexts | null = null;
  #unpacked = 0;
  /** The result of `keys`, until a key is added or deleted. */
  #keys: readonly string[] | undefined;

  /**
   * `kind` is the class of the rows, for tables that store records in a different form. `rows` is the map to use, for
   * tables that may have very many rows.
   */
  constructor(
    name: string,
    codec: RowCodec<R>,
    sum: Lanes,
    kind: typeof Row<R> = Row,
    rows: TextMap<Row<R>> = new Map<string, Row<R>>(),
  ) {
    this.name = name;
    this.rows = rows;
    this.#kind = kind;
    this.#codec = codec;
    this.#seed = tableSeed(name);
    this.#sum = sum;
  }

  get size(): number {
    return this.rows.size + (this.#packed?.size ?? 0);
  }

  /** Number of rows that are not packed. */
  get unpackedSize(): number {
    return this.rows.size;
  }

  /** Number of packed rows that were unpacked so far. */
  get unpacked(): number {
    return this.#unpacked;
  }

  get(key: string): R | undefined {
    this.#asked = this.rows.get(key) ?? this.#unpack(key);
    return this.#asked?.record;
  }

  /** Reads a row without unpacking it. */
  peek(key: string): R | undefined {
    const row = this.rows.get(key);
    if (row !== undefined) return row.record;
    const text = this.#packed?.peek(key);
    return text === undefined ? undefined : this.#codec.decode(key, text);
  }

  has(key: string): boolean {
    return this.rows.has(key) || this.#packed?.has(key) === true;
  }

  /** Sorts the keys, because the order of a Map is that of insertion, which differs after a restart. */
  keys(): readonly string[] {
    if (this.#packed !== null) return inOrder([...this.#packed.keys(), ...this.rows.keys()]);
    return (this.#keys ??= inOrder(this.rows.keys()));
  }

  firstKey(): string | undefined {
    if (this.#packed !== null || this.#keys !== undefined) return this.keys()[0];
    let first: string | undefined;
    for (const key of this.rows.keys()) if (first === undefined || key < first) first = key;
    return first;
  }

  set(key: string, record: R): RowChange {
    return this.#put(key, record);
  }

  delete(key: string): RowChange {
    const row = present(this.rows.get(key) ?? this.#unpack(key), "only a row that is there is deleted");
    subtractLanes(this.#sum, row);
    this.bytes -= row.bytes;
    this.rows.delete(key);
    this.#keys = undefined;
    this.#asked = undefined;
    row.record = undefined;
    return row;
  }

  /** Adds a stored row. Throws if the text is not a valid record. */
  load(key: string, text: string): R {
    const before = this.size;
    const row = this.#createRow(key, text);
    assert(this.size > before && this.#packed?.has(key) !== true, "each row is stored once");
    addLanes(this.#sum, row);
    this.bytes += row.bytes;
    return row.record as R;
  }

  /**
   * Adds the packed rows `from` to `to`, which must be in ASCII and come after all rows that were added this way. Their
   * records are decoded on demand.
   */
  loadPacked(rows: PackedRows, from: number, to: number): void {
    this.#packed ??= new PackedTexts();
    const hash = { low: 0, high: 0 };
    this.#packed.add(rows, from, to, (bytes, position) => {
      if (this.#codec.hashPacked?.(hash, this.#seed, bytes, position) === true)
        this.bytes += this.#codec.bytesOfPacked?.(bytes, position) ?? 0;
      else {
        const key = bytes.toString("latin1", position.keyAt, position.keyEnd);
        const record = this.#codec.decode(key, bytes.toString("latin1", position.keyEnd + 1, position.valueEnd));
        this.#codec.hash(hash, this.#seed, key, record);
        this.bytes += this.#codec.bytesOf?.(record) ?? 0;
      }
      addLanes(this.#sum, hash);
    });
  }

  /** Returns the keys of the rows that were loaded in packed form, for `SortedKeys`, or null if there are none. */
  packedRuns(): Iterable<KeyRun> | null {
    return this.#packed?.runs() ?? null;
  }

  /**
   * Packs the rows with these keys, which must be in order, that have not changed since entry `index`. Returns false,
   * and packs none, if they are fewer than `least`.
   */
  pack(keys: readonly string[], index: number, least: number): boolean {
    const old: Row<R>[] = [];
    for (const key of keys) {
      const row = this.rows.get(key);
      if (row?.isOlderThan(index) === true) old.push(row);
    }
    if (old.length < least) return false;
    const lines = old
      .map((row): PackedLine => ({ key: row.key, line: `\0${row.key}\0${row.value}` }))
      .filter(({ line }) => line.length <= longestPacked && isAscii.test(line));
    if (lines.length < least) return false;
    this.#packed ??= new PackedTexts();
    if (!this.#packed.merge(lines)) return false;
    for (const { key } of lines) this.rows.delete(key);
    this.#asked = undefined;
    return true;
  }

  #unpack(key: string): Row<R> | undefined {
    const found = this.#packed?.remove(key);
    if (found === undefined) return undefined;
    this.#unpacked += 1;
    return this.#createRow(...found);
  }

  /** Creates the row from its stored text. */
  #createRow(key: string, text: string): Row<R> {
    const record = this.#codec.decode(key, text);
    const row = new this.#kind(this.name, this.#codec, key);
    row.record = record;
    this.rows.set(key, row);
    this.#keys = undefined;
    this.#codec.hash(row, this.#seed, key, record);
    row.bytes = this.#codec.bytesOf?.(record) ?? 0;
    row.release();
    return row;
  }

  /** Returns all rows as they are stored, in order. */
  *stored(): Generator<RowText> {
    for (const key of this.keys()) yield { table: this.name, key, value: this.#codec.encode(this.peek(key) as R) };
  }

  #put(key: string, record: R): Row<R> {
    let row = this.#asked?.key === key ? this.#asked : (this.rows.get(key) ?? this.#unpack(key));
    if (row === undefined) {
      row = new this.#kind(this.name, this.#codec, key);
      this.rows.set(key, row);
      this.#keys = undefined;
    } else {
      subtractLanes(this.#sum, row);
    }
    row.record = record;
    this.#codec.hash(row, this.#seed, key, record);
    addLanes(this.#sum, row);
    const bytes = this.#codec.bytesOf?.(record) ?? 0;
    this.bytes += bytes - row.bytes;
    row.bytes = bytes;
    return row;
  }
}
