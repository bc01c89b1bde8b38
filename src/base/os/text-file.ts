/** Reads text files as users save them: UTF-8, or UTF-16 with its byte order mark, with any line endings. */

import { UserError } from "../errors.ts";
import { readBoundedFile } from "./bounded-file.ts";
import { fallBack, tryOr } from "./expected-errors.ts";

/** Returns the text of a file that a user wrote. Throws `UserError INVALID_ARGUMENT` if it is no such text. */
export function readTextFileSync(path: string, limitMib?: number): string {
  return decodeText(readBoundedFile(path, limitMib), path);
}

/** Decodes `bytes`; every line of the result ends with "\n". Errors call the file `name`. */
export function decodeText(bytes: Buffer, name: string): string {
  const decoder = new TextDecoder(encodingOf(bytes), { fatal: true });
  const text = tryOr(() => decoder.decode(bytes), fallBack(null, "ERR_ENCODING_INVALID_ENCODED_DATA"));
  // Zeros are valid in both encodings. They come from another one, or from a power failure.
  if (text !== null && !text.includes("\0")) return text.replaceAll(/\r\n?/g, "\n");
  throw new UserError(
    "INVALID_ARGUMENT",
    `${name} is not UTF-8 text: it has another encoding, or is binary or damaged`,
    {
      next: "Check that it is the right file, whole and not compressed, and save it as UTF-8.",
    },
  );
}

export function encodingOf([first, second]: Buffer): "utf-8" | "utf-16le" | "utf-16be" {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  return first === 0xfe && second === 0xff ? "utf-16be" : "utf-8";
}
