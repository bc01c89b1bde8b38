/** Changed rows, as the state machine passes them to the storage. */

/** A row as text. `value` is JSON, or null if the row does not exist. */
export interface RowText {
  readonly table: string;
  readonly key: string;
  readonly value: string | null;
}

/**
 * A changed row of the replicated state, which is written to disk later: a row that changes with every entry is written
 * only from time to time. `value` is created when it is read and shows the row at that time. Call `claim` to be able to
 * get the value of the present moment later.
 */
export interface RowChange extends RowText {
  /** True if the row was deleted. Reading this does not create the text. */
  readonly isGone: boolean;
  /** False if the row is not in the database and will not be after the write in progress; true if it may be there. */
  readonly isStored: boolean;
  /** Registers `holder` as the one that writes the row. Returns false if it is registered already. */
  claim(holder: RowHolder): boolean;
  /** Must be called when the row has been written. */
  release(): void;
}

/**
 * A write of several rows with their values at one moment. There are many rows, so each stores its holder and whether
 * it is in the database in one field.
 */
export interface RowHolder {
  /** The shared field value for rows that were not in the database before. */
  readonly fresh: Claim;
  readonly stored: Claim;
  /** True after the moment of the write. Rows that change from then on are first passed to `keep`. */
  readonly isClosed: boolean;
  /** Called before a claimed row changes, which releases it. This is the last opportunity to read its value. */
  keep(row: RowChange): void;
}

export interface Claim {
  readonly holder: RowHolder;
  readonly isStored: boolean;
}

/**
 * Base class of the rows in tables. Its field is private because it is not part of the replicated state, so that tests
 * can compare the states of two nodes.
 */
export abstract class StoredRow implements RowChange {
  /** The value of `isStored`, or the `Claim` if the row has a holder. */
  #disk: boolean | Claim = false;

  abstract readonly table: string;
  abstract readonly key: string;
  abstract readonly value: string | null;
  abstract readonly isGone: boolean;

  get isStored(): boolean {
    const disk = this.#disk;
    return typeof disk === "boolean" ? disk : disk.isStored;
  }

  claim(holder: RowHolder): boolean {
    const { fresh, stored } = holder;
    if (this.#disk === stored || this.#disk === fresh) return false;
    this.willChange();
    this.#disk = this.isStored ? stored : fresh;
    return true;
  }

  release(): void {
    this.#disk = true;
  }

  /** Must be called before a change that affects `value`. */
  protected willChange(): void {
    const disk = this.#disk;
    if (typeof disk === "boolean" || !disk.holder.isClosed) return;
    this.#disk = true;
    disk.holder.keep(this);
  }
}
