/** A node whose trace is checked. */

export interface TracedNode {
  readonly node: string;
  readonly name: string;
  readonly files?: readonly { readonly path: string; readonly header?: { readonly seq: number } }[];
  /** Numbers of the last line that was checked before, and of the last one that the node has removed. Default: 0. */
  readonly startsAfter?: number;
  readonly removedLines?: number;
}
