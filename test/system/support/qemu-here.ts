/** Finds out whether this machine can start real microVMs. */

import { findGuestParts } from "../../../src/drivers/qemu/guests/guest-image.ts";
import { missingProgram } from "../../optional-programs.ts";

const missingPart = await findGuestParts().then(
  () => null,
  (error: Error) => error.message,
);

/**
 * Returns why this machine cannot start microVMs or lacks one of the other programs, or null. The reason is also
 * printed, because it explains skipped tests.
 */
export function missingForQemu(...others: readonly string[]): string | null {
  const reason = missingProgram("qemu-system-x86_64", ...others) ?? missingPart;
  if (reason !== null) process.stdout.write(`no microVM is started: ${reason}\n`);
  return reason;
}
