/** What the page about notifications reads from the server. */

import type { State } from "./page-data.ts";

export interface TargetRow {
  readonly name: string;
  readonly version: string;
  readonly kind: string;
  readonly destination: string;
  readonly every: string;
  readonly state: State;
  readonly hasAuthorities: boolean;
  /** The values of the dialog that replaces it, by flag. It has no secret. */
  readonly form: Readonly<Record<string, string>>;
}
