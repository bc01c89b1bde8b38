/** Errors as the users of OpenTofu read them: they name attributes, not flags. */

import { UserError } from "../base/errors.ts";
import { withOwnAdvice } from "../client/session/own-advice.ts";
import { inputErrorOf } from "../forms/usage-error.ts";
import type { Attribute } from "./attributes.ts";

const otherwise = "Change the configuration, and apply again.";

export function providerErrorOf(thrown: unknown, attributes: readonly Attribute[]): UserError {
  const error = inputErrorOf(thrown, otherwise);
  if (error === null) {
    const message = `this is a bug of blixard: ${thrown instanceof Error ? thrown.message : String(thrown)}`;
    return new UserError("FAILED", message, { next: "Report it with the stack on stderr." });
  }
  const nameOf = (name: string): string | undefined => {
    if (name === "addr" || name === "context") return `\`${name}\` of the provider`;
    const attribute = attributes.find(({ flag }) => flag?.name === name);
    return attribute && `\`${attribute.name}\``;
  };
  return withOwnAdvice(error, { nameOf, advice: { TIMEOUT: "Apply again to continue." }, otherwise });
}
