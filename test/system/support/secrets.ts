/** Searches files and processes for secrets, in every encoding in which a program could have written them. */

import { readFileSync, readdirSync } from "node:fs";
import { join, relative } from "node:path";
import { constants, gunzipSync } from "node:zlib";
import { type KeyObject, createPrivateKey } from "node:crypto";
import { processesIn } from "./own-processes.ts";

export type Secrets = Readonly<Record<string, Buffer>>;

/** Returns the secret number of a P-256 key, which all its encodings contain. */
export function numberOf(key: KeyObject | string): Buffer {
  const { d = "" } = (typeof key === "string" ? createPrivateKey(key) : key).export({ format: "jwk" });
  return Buffer.from(d, "base64url");
}

function formsOf(secret: Buffer): readonly string[] {
  // In Base64, the text depends on the place of the secret in the encoded data.
  const parts = [0, 1, 2].map((skipped) =>
    secret.subarray(skipped, skipped + Math.floor((secret.length - skipped) / 3) * 3),
  );
  return [
    ...(["latin1", "hex"] as const).map((encoding) => secret.toString(encoding)),
    ...parts.flatMap((part) => [part.toString("base64"), part.toString("base64url")]),
    [...secret].join(),
  ];
}

/** Returns the names of the secrets that `content` contains. */
export function secretsIn(content: Buffer, secrets: Secrets): readonly string[] {
  // Encoded keys contain line breaks, which JSON writes as \n.
  const texts = [content.toString("latin1")];
  texts.push(texts[0]!.replaceAll(/\\n|\s/g, ""));
  return Object.entries(secrets).flatMap(([name, secret]) =>
    formsOf(secret).some((form) => texts.some((text) => text.includes(form))) ? [name] : [],
  );
}

/** Returns each file below `directory` that contains secrets, with their names. */
export function filesWith(directory: string, secrets: Secrets): Readonly<Record<string, readonly string[]>> {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const found = files.flatMap(({ parentPath, name }) => {
    const path = join(parentPath, name);
    const bytes = readFileSync(path);
    // The daemon may still be writing the file.
    const content = name.endsWith(".gz") ? gunzipSync(bytes, { finishFlush: constants.Z_SYNC_FLUSH }) : bytes;
    const names = secretsIn(content, secrets);
    return names.length === 0 ? [] : [[relative(directory, path), names] as const];
  });
  return Object.fromEntries(found);
}

/** Returns the arguments and environments of the processes that work in `directory`. */
export function processTexts(directory: string): Buffer {
  const files = processesIn(directory).flatMap(({ pid }) => [`/proc/${pid}/cmdline`, `/proc/${pid}/environ`]);
  return Buffer.concat(files.map((file) => readFileSync(file)));
}
