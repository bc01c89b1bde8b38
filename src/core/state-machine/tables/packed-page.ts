/** Rows of one table in packed form, ordered by key. */

/**
 * Numbers for each row: the position of its text (table, NUL, key, NUL, value), and the lengths of these three parts.
 */
const perRow = 4;
const numberBytes = 4;

/** Position of a packed row in the buffer. The value begins one byte after the end of the key. */
export interface PackedPosition {
  readonly keyAt: number;
  readonly keyEnd: number;
  readonly valueEnd: number;
}

/** A row to be packed. `line` is NUL, key, NUL and value, all in ASCII. */
export interface PackedLine {
  readonly key: string;
  readonly line: string;
}

export class PackedPage {
  readonly bytes: Buffer;
  readonly length: number;
  readonly first: string;
  readonly #offsets: Uint32Array;
  /** 1 for each row that was removed from the page. */
  readonly #removed: Uint8Array;

  constructor(bytes: Buffer, offsets: Uint32Array, removed: Uint8Array = new Uint8Array(offsets.length / perRow)) {
    this.bytes = bytes;
    this.length = removed.length;
    this.#offsets = offsets;
    this.#removed = removed;
    this.first = this.key(0);
  }

  /**
   * Returns a page with the rows `from` to `to`, of which there must be at least one. It shares the memory of this
   * page.
   */
  part(from: number, to: number): PackedPage {
    if (to - from === this.length) return this;
    return new PackedPage(
      this.bytes,
      this.#offsets.subarray(from * perRow, to * perRow),
      this.#removed.subarray(from, to),
    );
  }

  /** Number of bytes from the first row to the end of the last, including rows that were removed. */
  get textBytes(): number {
    return this.position(this.length - 1).valueEnd - this.position(0).keyAt;
  }

  position(row: number): PackedPosition {
    const at = row * perRow;
    const keyAt = (this.#offsets[at] as number) + (this.#offsets[at + 1] as number) + 1;
    const keyEnd = keyAt + (this.#offsets[at + 2] as number);
    return { keyAt, keyEnd, valueEnd: keyEnd + 1 + (this.#offsets[at + 3] as number) };
  }

  key(row: number): string {
    const { keyAt, keyEnd } = this.position(row);
    return this.bytes.toString("latin1", keyAt, keyEnd);
  }

  text(row: number): string {
    const { keyEnd, valueEnd } = this.position(row);
    return this.bytes.toString("latin1", keyEnd + 1, valueEnd);
  }

  isRemoved(row: number): boolean {
    return this.#removed[row] === 1;
  }

  remove(row: number): void {
    this.#removed[row] = 1;
  }

  /** Compares `key` with the key of the row: negative if it comes before it, 0 if they are equal. */
  compare(key: string, row: number): number {
    const { bytes } = this;
    const at = (this.#offsets[row * perRow] as number) + (this.#offsets[row * perRow + 1] as number) + 1;
    const length = this.#offsets[row * perRow + 2] as number;
    const common = Math.min(key.length, length);
    for (let index = 0; index < common; index += 1) {
      const difference = key.charCodeAt(index) - (bytes[at + index] as number);
      if (difference !== 0) return difference;
    }
    return key.length - length;
  }

  /** Returns the first row whose key is not below `key`, or with `least` = 1 the first row whose key is above it. */
  rowFrom(key: string, least: 0 | 1 = 0): number {
    let low = 0;
    let high = this.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.compare(key, middle) >= 1 - least) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns the row with this key, or -1. */
  find(key: string): number {
    const row = this.rowFrom(key);
    return row < this.length && this.compare(key, row) === 0 ? row : -1;
  }

  /** Returns the positions of the rows that were not removed. */
  *left(): Generator<PackedPosition> {
    for (let row = 0; row < this.length; row += 1) if (!this.isRemoved(row)) yield this.position(row);
  }
}

/** Merges `added` with the remaining rows of `pages` into one page. All keys must be in order and distinct. */
export function mergedPage(pages: readonly PackedPage[], added: readonly PackedLine[]): PackedPage {
  let rows = added.length;
  let bytes = 0;
  for (const { line } of added) bytes += line.length;
  for (const page of pages) {
    for (const { keyAt, valueEnd } of page.left()) {
      rows += 1;
      bytes += valueEnd - keyAt + 1;
    }
  }
  const writer = new PageWriter(rows, bytes);
  let next = 0;
  for (const page of pages) {
    for (let row = 0; row < page.length; row += 1) {
      if (page.isRemoved(row)) continue;
      for (let one = added[next]; one !== undefined && page.compare(one.key, row) < 0; one = added[++next])
        writer.add(one);
      writer.copy(page, row);
    }
  }
  for (const one of added.slice(next)) writer.add(one);
  return writer.page();
}

/**
 * Fills a page. Pages live long, so they use a SharedArrayBuffer: V8 would treat other external memory as likely
 * garbage, and start a full garbage collection for each 64 MB.
 */
class PageWriter {
  readonly #offsets: Uint32Array;
  readonly #bytes: Buffer;
  #row = 0;
  #at = 0;

  constructor(rows: number, bytes: number) {
    const offsetsBytes = rows * perRow * numberBytes;
    const memory = new SharedArrayBuffer(offsetsBytes + bytes);
    this.#offsets = new Uint32Array(memory, 0, rows * perRow);
    this.#bytes = Buffer.from(memory, offsetsBytes, bytes);
  }

  add({ key, line }: PackedLine): void {
    this.#bytes.write(line, this.#at, "latin1");
    this.#note(key.length, line.length - key.length - 2);
  }

  copy(page: PackedPage, row: number): void {
    const { keyAt, keyEnd, valueEnd } = page.position(row);
    page.bytes.copy(this.#bytes, this.#at, keyAt - 1, valueEnd);
    this.#note(keyEnd - keyAt, valueEnd - keyEnd - 1);
  }

  /** Records the position of a row. The length of the table name is 0, because the page does not contain it. */
  #note(key: number, text: number): void {
    const at = this.#row * perRow;
    this.#offsets[at] = this.#at;
    this.#offsets[at + 2] = key;
    this.#offsets[at + 3] = text;
    this.#row += 1;
    this.#at += key + text + 2;
  }

  page(): PackedPage {
    return new PackedPage(this.#bytes, this.#offsets);
  }
}
