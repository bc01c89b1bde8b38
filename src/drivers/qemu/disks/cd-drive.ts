/** Changes the CD in the second drive of a running QEMU. */

import { cdDrive } from "../pc-arguments.ts";
import type { Qmp } from "../qmp-commands.ts";

interface Drive {
  readonly qdev?: string;
  readonly inserted?: { readonly file: string };
}

/** Inserts the ISO image at `path`, or ejects the CD, even from a locked tray. Returns false without a drive. */
export async function changeCd(qmp: Qmp, path: string | null): Promise<boolean> {
  const drive = (await qmp.must<readonly Drive[]>("query-block")).find(({ qdev }) => qdev === cdDrive.id);
  if (drive === undefined) return false;
  if ((drive.inserted?.file ?? null) === path) return true;
  const forced = { id: cdDrive.id, force: true };
  if (path === null) await qmp.must("eject", forced);
  else
    await qmp.must("blockdev-change-medium", {
      ...forced,
      filename: path,
      format: "raw",
      "read-only-mode": "read-only",
    });
  await qmp.attempt("blockdev-del", { "node-name": cdDrive.node }); // refused if it is gone
  return true;
}
