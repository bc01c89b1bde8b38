/** Reads certificates as people get them: in PEM, or in the binary form DER, which Windows exports by default. */

import { X509Certificate } from "node:crypto";
import { UserError } from "../errors.ts";
import { readBoundedFile } from "./bounded-file.ts";
import { decodeText } from "./text-file.ts";

/** Returns the content of the file in PEM. */
export function readCertificateFile(path: string): string {
  const bytes = readBoundedFile(path);
  // DER begins with the tag of a sequence, and the size of a length with two or more bytes, or of an open one.
  const [tag, length = 0] = bytes;
  if (tag !== 0x30 || length < 0x80) return decodeText(bytes, path);
  try {
    return new X509Certificate(bytes).toString();
  } catch {
    throw new UserError("INVALID_ARGUMENT", `${path} is binary, but is not a complete certificate in DER format`, {
      next: "Give a certificate in PEM or DER. `openssl pkcs7 -inform DER -print_certs` or `openssl pkcs12 -nokeys` takes it from a bundle.",
    });
  }
}
