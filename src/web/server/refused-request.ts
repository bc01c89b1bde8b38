import type { Fields } from "./fields.ts";

/** A request that the web process has refused itself, for the audit log. */
export interface RefusedRequest {
  /** Such as `Vm.Stop` or `vm/stop`. */
  readonly call: string;
  readonly subject: string;
  readonly message: string;
}

export function subjectIn(fields: Fields): string {
  return fields.firstText(["vm", "name", "node"]);
}
