/**
 * The row of an image in the replicated state, as one worker may use it (`spec/Images.tla`). A method that submits an
 * entry resolves when this worker has applied it, and rejects if it is refused or its outcome is unknown. The methods
 * that begin something throw unless this worker may do that now.
 */

export interface ImageRecord {
  /** Whether the image has had its content. If it is missing then, it is lost, and no empty one replaces it. */
  isMade(): boolean;
  beginMaking(): void;
  beginDeletion(): void;

  /** Returns the addresses that must be fenced before this worker opens the image for writing. */
  beginFence(): readonly string[];
  noteFenced(addresses: readonly string[]): Promise<void>;
  beginOpening(): void;
  /** Commits the address of a `qemu-nbd`. Returns the index of the entry. */
  admit(address: string): Promise<number>;
  /** The process has ended. `isOrderly`: it has closed the image; otherwise it is on the blocklist. */
  release(address: string, isOrderly: boolean): Promise<void>;

  /** Returns the snapshot that has the former content while a replacement is open; otherwise null. */
  replacement(): string | null;
  /** Both are refused unless `address` is an admitted writer. */
  openReplacement(address: string, before: string): Promise<void>;
  closeReplacement(address: string): Promise<void>;
}
