/** Reads rows page by page, verifies each one, and checks at the end that none is missing. */

import type { UserError } from "../../base/errors.ts";
import type { GroupId } from "../../core/raft/message.ts";
import { reportedElsewhere } from "../../base/os/expected-errors.ts";
import { damaged } from "../disk/disk-error.ts";
import type { RowPage } from "./row-page.ts";

/** A source of pages with rows in key order. `PagePosition` is the position of a page. */
export interface PageSource<PagePosition> {
  /** Name of the source in errors. */
  readonly name: string;
  readonly start: PagePosition;
  /** Returns the bytes of the page at `position`; null at the end. */
  read(position: PagePosition): Promise<Buffer | null>;
  /** Parses a page; undefined if the bytes are invalid. `position` is their position. */
  pageOf(bytes: Buffer, position: PagePosition): RowPage | undefined;
  /** Returns the position after `page`. */
  behind(position: PagePosition, page: RowPage): PagePosition;
}

export interface RowTotals {
  readonly count: number;
  readonly sum: number;
}

interface Position<PagePosition> extends RowTotals {
  readonly position: PagePosition;
}

/** Position of a walk. Only a walk over the same rows can use it. */
export type WalkPosition = Position<unknown>;

export class RowWalk<PagePosition> {
  readonly #source: PageSource<PagePosition>;
  readonly #directory: string;
  readonly #group: GroupId;
  readonly #expected: RowTotals;
  #ahead: Promise<Buffer | null> | undefined;
  #at: Position<PagePosition>;

  constructor(source: PageSource<PagePosition>, directory: string, group: GroupId, expected: RowTotals) {
    this.#source = source;
    this.#directory = directory;
    this.#group = group;
    this.#expected = expected;
    this.#at = { position: source.start, count: 0, sum: 0 };
  }

  /** What was read so far. */
  get position(): WalkPosition {
    return this.#at;
  }

  set position(position: WalkPosition) {
    this.#ahead = undefined;
    this.#at = position as Position<PagePosition>;
  }

  /** Returns the next page; null at the end. */
  async next(): Promise<RowPage | null> {
    const source = this.#source;
    const group = this.#group;
    const expected = this.#expected;
    const { position, count, sum } = this.#at;
    const bytes = await (this.#ahead ?? source.read(position));
    this.#ahead = undefined;
    if (bytes === null) {
      if (count === expected.count && sum === expected.sum) return null;
      throw this.#damageError(`${count} rows of ${expected.count} are found`);
    }
    const page = source.pageOf(bytes, position);
    if (page === undefined) throw this.#damageError("some data cannot be read as rows");
    const behind = source.behind(position, page);
    // Read the next page while this one is verified. An error is thrown when that page is requested.
    this.#ahead = source.read(behind);
    this.#ahead.catch(reportedElsewhere);
    const broken = page.firstBroken(group);
    if (broken !== undefined)
      throw damaged(
        this.#directory,
        `group ${group}, table ${broken.table}, row ${broken.key}`,
        "its checksum does not hold",
        group,
      );
    this.#at = { position: behind, count: count + page.length, sum: page.addSums(sum) };
    return page;
  }

  #damageError(what: string): UserError {
    return damaged(this.#directory, `group ${this.#group}, ${this.#source.name}`, what, this.#group);
  }
}
