/** Changes the CD in the second drive of a running QEMU. */

import { UserError } from "../../base/errors.ts";
import { cdDrive } from "./pc-arguments.ts";
import type { AskQemu } from "./qmp-client.ts";

const answerMs = 5_000;

interface Drive {
  readonly qdev?: string;
  readonly inserted?: { readonly file: string };
}

/** Inserts the ISO image at `path`, or ejects the CD, even from a locked tray. Returns false without a drive. */
export async function changeCd(ask: AskQemu, path: string | null): Promise<boolean> {
  const must = async (command: string, args: Readonly<Record<string, unknown>>): Promise<unknown> => {
    const answer = await ask(command, args, answerMs);
    if (answer === null) throw new UserError("DRIVER_FAILED", `QEMU did not carry out ${command} for the CD drive`);
    return answer;
  };
  const drive = ((await must("query-block", {})) as readonly Drive[]).find(({ qdev }) => qdev === cdDrive.id);
  if (drive === undefined) return false;
  if ((drive.inserted?.file ?? null) === path) return true;
  const forced = { id: cdDrive.id, force: true };
  if (path === null) await must("eject", forced);
  else
    await must("blockdev-change-medium", { ...forced, filename: path, format: "raw", "read-only-mode": "read-only" });
  await ask("blockdev-del", { "node-name": cdDrive.node }, answerMs); // refused if it is gone
  return true;
}
