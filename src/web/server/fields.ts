/** The fields of a request of the page. */

import { UserError } from "../../base/errors.ts";
import type { Expected } from "../../transport/messages.generated.ts";

export class Fields {
  readonly #values: Readonly<Record<string, unknown>>;

  constructor(values: unknown) {
    if (typeof values !== "object" || values === null || Array.isArray(values)) throw wrong("the request", "an object");
    this.#values = values as Record<string, unknown>;
  }

  has(name: string): boolean {
    return Object.hasOwn(this.#values, name);
  }

  /** An absent text is empty. */
  text(name: string): string {
    const value = this.has(name) ? this.#values[name] : "";
    if (typeof value !== "string") throw wrong(name, "a text");
    return value;
  }

  /** Returns the first of these fields that is a text and not empty, or `""`. */
  firstText(names: readonly string[]): string {
    const values = names.filter((name) => this.has(name)).map((name) => this.#values[name]);
    return values.find((value): value is string => typeof value === "string" && value !== "") ?? "";
  }

  flag(name: string): boolean {
    const value = this.has(name) ? this.#values[name] : false;
    if (typeof value !== "boolean") throw wrong(name, "true or false");
    return value;
  }

  count(name: string): number {
    const value = this.has(name) ? this.#values[name] : 0;
    if (typeof value !== "number" || !Number.isSafeInteger(value) || value < 0) throw wrong(name, "a whole number");
    return value;
  }

  bytes(name: string): Buffer {
    return Buffer.from(this.text(name), "base64");
  }

  /** What the dialog has shown of its object. Every change passes it on, and the daemon compares it. */
  get expected(): Expected {
    return { absent: this.flag("isNew"), uuid: this.text("uuid"), version: this.text("version") };
  }

  /** Throws unless the user has typed the value of this field as a confirmation. */
  requireConfirmed(name: string): void {
    if (this.text("confirm") === this.text(name)) return;
    throw new UserError("INVALID_ARGUMENT", `this needs the name ${this.text(name)} as a confirmation`, {
      next: "Nothing was changed. Type the name exactly.",
    });
  }
}

function wrong(what: string, expected: string): UserError {
  return new UserError("INVALID_ARGUMENT", `${what} must be ${expected}`, { next: "Load the page again." });
}
