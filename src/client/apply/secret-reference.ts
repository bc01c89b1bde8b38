/** Secrets in the file of `apply`. The file only says where each one is, so it can be kept in git. */

import { existsSync, statSync } from "node:fs";
import { readBoundedFile, sentFileMib, smallFileMib } from "../../base/os/bounded-file.ts";
import { decodeText } from "../../base/os/text-file.ts";
import type { Entry, SettingsFile } from "../settings/settings-file.ts";

/** Any file can be this key. Only its hash is used, so it may be larger than a secret that is sent. */
export const keySecret = "recovery-key";

export interface Secret {
  /** `env:VARIABLE` or `file:PATH`, as the file has it. */
  readonly reference: string;
  /** Undefined if the variable is not set or empty, or the file does not exist. */
  readonly content: Buffer | undefined;
}

/** The error does not repeat the text, which may be the secret itself. */
export function readSecret(file: SettingsFile, [name, value, node]: Entry): Secret {
  const reference = file.text(value);
  const [, variable, path] = /^(?:env:([A-Za-z_]\w*)|file:(.+))$/.exec(reference) ?? [];
  // CI systems set the variable of an unknown secret to the empty text.
  if (variable !== undefined) {
    const text = process.env[variable];
    return { reference, content: text ? Buffer.from(text) : undefined };
  }
  if (path === undefined)
    throw file.wrong(
      file.lineOf(node),
      `the secret ${name} must say where its value is`,
      "Write env:VARIABLE or file:PATH, without a blank.",
    );
  const whole = file.resolve(path);
  if (!existsSync(whole)) return { reference, content: undefined };
  if (!statSync(whole).isFile()) throw file.wrong(file.lineOf(node), `${whole} is not a regular file`);
  return { reference, content: readBoundedFile(whole, name === keySecret ? smallFileMib : sentFileMib) };
}

export function documentOf({ reference, content }: Secret): string | undefined {
  return content && decodeText(content, reference);
}

/** Returns the value of a secret that is no document, without the line ending that an editor adds. */
export function wordOf(secret: Secret | undefined): string | undefined {
  return (secret && documentOf(secret))?.replace(/\n$/, "");
}

/** Returns the references that `export` writes for these secrets of an object. */
export function secretWords(section: string, name: string, secrets: readonly string[]): object {
  const references = secrets.map((secret) => [secret, `file:secrets/${section}/${name}/${secret}`]);
  return secrets.length === 0 ? {} : { secrets: Object.fromEntries(references) };
}
