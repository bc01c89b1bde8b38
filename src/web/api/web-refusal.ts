import { type ErrorDetails, UserError } from "../../base/errors.ts";

/** The web process itself refuses a request of a user. No daemon has seen it, so the console reports it to one. */
export class WebRefusal extends UserError {
  constructor(message: string, details: ErrorDetails) {
    super("FORBIDDEN", message, details);
  }
}
