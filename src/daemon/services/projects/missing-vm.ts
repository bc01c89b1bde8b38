import { type ErrorDetails, UserError } from "../../../base/errors.ts";

interface AskedVm {
  readonly name: string;
  /** True if it exists, or existed, in another project. */
  readonly isForeign: boolean;
}

/** A user of projects has asked for a VM that is in none of them. `asked` is for the audit log, and is never sent. */
export class MissingVm extends UserError {
  readonly asked: AskedVm;

  constructor(message: string, details: ErrorDetails, asked: AskedVm) {
    super("NOT_FOUND", message, details);
    this.asked = asked;
  }
}
