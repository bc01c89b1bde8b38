/** Reads text files as users save them: UTF-8 or UTF-16, with or without a byte-order mark, with any line endings. */

import { isUtf8 } from "node:buffer";
import { UserError } from "../base/errors.ts";
import { readBoundedFile } from "./bounded-file.ts";

/**
 * Returns the text of a file that a user wrote. Throws `UserError INVALID_ARGUMENT`, which names the first line that is
 * not valid text.
 */
export function readTextFileSync(path: string, limitMib?: number): string {
  return writtenText(readBoundedFile(path, limitMib), path);
}

/** Does the same for the content of such a file. */
export function writtenText(bytes: Buffer, path: string): string {
  const text = decodeText(bytes, path);
  const zero = text.indexOf("\0");
  if (zero < 0) return text;
  // After a power failure, some file systems have zeros in place of the last writes.
  const line = text.slice(0, zero).split("\n").length;
  throw new UserError(
    "INVALID_ARGUMENT",
    `${path} is damaged, or is not a text file: line ${line} contains zero bytes`,
    {
      next: "Check that it is the right file, and that it was saved or copied completely.",
    },
  );
}

/**
 * Decodes `bytes`; every line of the result ends with "\n". Refuses encodings other than UTF-8 and UTF-16: they cannot
 * be detected, and a wrong guess would damage the text. Errors call the file `name`.
 */
export function decodeText(bytes: Buffer, name: string): string {
  const encoding = encodingOf(bytes);
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes).replaceAll(/\r\n?/g, "\n");
  } catch {
    if (encoding === "utf-8" && bytes.subarray(0, 4_096).some(isControlByte))
      throw new UserError("INVALID_ARGUMENT", `${name} is not UTF-8 text: it is a binary file, or it is damaged`, {
        next: "Check that it is the right file. Unpack it if it is compressed.",
      });
    if (encoding !== "utf-8")
      throw new UserError("INVALID_ARGUMENT", `${name} is not valid ${encoding.toUpperCase()} text`, {
        next: "Save the file as UTF-8.",
      });
    throw notUtf8(bytes, name);
  }
}

/**
 * Detects the encoding by the byte-order mark. Without one, a zero byte in the first two bytes means UTF-16 that begins
 * with an ASCII character.
 */
export function encodingOf(bytes: Buffer): "utf-8" | "utf-16le" | "utf-16be" {
  const [first = 1, second = 1] = bytes;
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return "utf-16le";
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return "utf-16be";
  return "utf-8";
}

/** No text has these, in any encoding with one byte for each character. Tab and line ends are 9 to 13. */
const isControlByte = (byte: number): boolean => byte < 9 || (byte > 13 && byte < 26);

function notUtf8(bytes: Buffer, name: string): UserError {
  let number = 1;
  let start = 0;
  for (
    let end = bytes.indexOf(0x0a);
    end >= 0 && isUtf8(bytes.subarray(start, end));
    end = bytes.indexOf(0x0a, start)
  ) {
    start = end + 1;
    number++;
  }
  return new UserError("INVALID_ARGUMENT", `${name} is not UTF-8 text: line ${number} contains other bytes`, {
    next: "Save the file as UTF-8. A file of Windows is converted by `iconv -f WINDOWS-1252 -t UTF-8 FILE`.",
  });
}
