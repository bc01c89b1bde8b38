/**
 * Finds the Ceph addresses of a process that has opened an image, such as QEMU or `qemu-nbd`.
 *
 * The monitors give each client a number that no other client has had, and the client logs it. Ceph lists the watchers
 * of an image with these numbers and their addresses. So other processes that open the image at the same time, and
 * frozen ones that Ceph has stopped listing, do not matter. A process that logs a wrong number can name only another
 * watcher of its own image.
 */

/** An entry of `watchers` in the output of `rbd status --format json`. */
export interface Watcher {
  readonly client: number;
  readonly address: string;
}

/** Returns the lines of `ceph.conf` with which a client logs its number. It logs nothing for reads and writes. */
export function numberLogging(logFile: string): readonly string[] {
  return [`log file = ${logFile}`, "log to file = true", "log to stderr = false", "debug monc = 5/0"];
}

/**
 * Returns the addresses of the process that has written `log`, which must have been empty at its start. The process
 * opens the image `count` times. Returns null unless exactly so many are found; its log may lag by a moment.
 */
export function addressesIn(log: string, watchers: readonly Watcher[], count: number): readonly string[] | null {
  // Each client also logs the number of a short connection that fetches its settings, and that watches nothing.
  const logged = [...log.matchAll(/ monclient: authenticate success, global_id (\d+)\n/g)];
  const numbers = new Set(logged.map(([, number]) => Number(number)));
  const addresses = new Set(watchers.filter(({ client }) => numbers.has(client)).map(({ address }) => address));
  return addresses.size === count ? [...addresses].sort() : null;
}
