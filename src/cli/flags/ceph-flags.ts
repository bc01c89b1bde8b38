/** The flags of `pool add` for Ceph. The key comes from a file, so it is on no command line. */

import { Flags } from "@oclif/core";
import { UserError } from "../../base/errors.ts";
import { parseCephConfig, parseKeyring } from "./ceph-source.ts";
import { readTextFileSync } from "../../base/os/text-file.ts";
import type { CephSource } from "../../transport/messages.generated.ts";

export const cephFlags = {
  ceph: Flags.string({
    description: "Name of the pool in Ceph. It must exist.",
    helpValue: "POOL",
    dependsOn: ["ceph-config", "ceph-keyring"],
    exclusive: ["node", "new-disk"],
  }),
  "ceph-config": Flags.string({
    description: "A ceph.conf on this machine, which names the monitors. Only a few settings are taken from it.",
    helpValue: "FILE",
    dependsOn: ["ceph"],
  }),
  "ceph-keyring": Flags.string({
    description: "A keyring on this machine. The cluster keeps the key.",
    helpValue: "FILE",
    dependsOn: ["ceph"],
  }),
  "ceph-user": Flags.string({
    description: "The user of Ceph, if the keyring has several. [default: the only one]",
    helpValue: "NAME",
    dependsOn: ["ceph"],
  }),
};

type CephFlags = Readonly<Partial<Record<keyof typeof cephFlags, string | undefined>>>;

/** Reads the files. `ceph` is null for a pool in the directory `path`. */
export function cephSourceOf(
  flags: CephFlags,
  path: string | undefined,
): { readonly ceph: CephSource | null; readonly notes: readonly string[] } {
  const { ceph: pool, "ceph-config": configFile = "", "ceph-keyring": keyringFile = "" } = flags;
  if ((pool === undefined) === (path === undefined))
    throw new UserError("INVALID_ARGUMENT", "a pool needs either the path of a directory or --ceph", {
      next: "See `blixard pool add --help`.",
    });
  if (pool === undefined) return { ceph: null, notes: [] };
  const { user, key } = parseKeyring(textOf(keyringFile), keyringFile, flags["ceph-user"]);
  const { settings, ignored } = parseCephConfig(textOf(configFile), configFile, user);
  return {
    ceph: { pool, user, key, settings: Object.entries(settings).map(([name, value]) => ({ name, value })) },
    notes: ignored.length === 0 ? [] : [`blixard ignores these settings of ${configFile}: ${ignored.join(", ")}`],
  };
}

function textOf(file: string): string {
  try {
    return readTextFileSync(file, 1);
  } catch (error) {
    if (error instanceof UserError) throw error;
    throw new UserError("INVALID_ARGUMENT", `${file} cannot be read: ${(error as NodeJS.ErrnoException).code}`, {
      next: "Name a file on the machine on which you run this command.",
    });
  }
}
