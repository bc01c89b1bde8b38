/** Sizes that keep the traces of a node within their budget. */

export interface TraceSizes {
  /** Size at which a file is closed. */
  readonly rotateBytes: number;
  /** Size of all files above which the oldest are removed. */
  readonly mostBytes: number;
}

/** Part of a file system that traces may use by default. */
export const defaultShare = 0.1;
/** At least this many files fit into a budget, so that removing one loses only a small part of the traces. */
const fewestFiles = 8;
/** Files that may be written until the upkeep has compressed a closed file and removed others. */
const spareFiles = 2;

export function traceSizes(budgetBytes: number, fileBytes: number): TraceSizes {
  const rotateBytes = Math.min(fileBytes, Math.floor(budgetBytes / fewestFiles));
  return { rotateBytes, mostBytes: budgetBytes - spareFiles * rotateBytes };
}
