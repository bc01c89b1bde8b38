/** The files from which Ceph's programs and libraries read where the monitors are, and the key. */

/** All that a client needs to use one Ceph pool. */
export interface CephAccess {
  /** The name of the pool in blixard, for messages. */
  readonly name: string;
  readonly cephPool: string;
  /** Without `client.`. */
  readonly user: string;
  readonly key: string;
  /** The listed keys of `ceph.conf`, such as `mon_host`. */
  readonly config: Readonly<Record<string, string>>;
}

/** Ten years: how long a writer that may still live is blocklisted. */
const fenceSeconds = 10 * 365 * 24 * 3_600;

/** Ceph's defaults name files in /etc/ceph, /var/log/ceph and /var/run/ceph, which belong to the machine. */
const withoutMachineFiles = { log_file: "", admin_socket: "", crash_dir: "" };
/** librbd blocklists a dead lock holder by itself, by default for an hour. That entry cannot be extended later. */
const lastingFence = { rbd_blocklist_expire_seconds: String(fenceSeconds) };
/** By default, a client also accepts unauthenticated monitors. */
const withCephx = { auth_client_required: "cephx" };

/** Returns a `ceph.conf`. `keyring` is a plain path, which may be relative to the working directory of the client. */
export function configText(config: CephAccess["config"], keyring: string): string {
  const lines = Object.entries({ ...config, ...withoutMachineFiles, ...lastingFence, ...withCephx, keyring }).map(
    ([key, value]) => `${key} = ${value}`,
  );
  return `[global]\n${lines.join("\n")}\n`;
}

export function keyringText(user: string, key: string): string {
  return `[client.${user}]\nkey = ${key}\n`;
}
