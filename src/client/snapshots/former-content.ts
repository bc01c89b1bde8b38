/** Says where the former content of a VM's disks is after a restore in place or a rollback. */

/** `former` is the snapshot that the worker has named; "" if it has found no file. */
export function formerContentNote(former: string): string {
  return former === ""
    ? "its former file was missing, so no snapshot has it; each other copy becomes a snapshot before its resync"
    : `the former content of its disks is in snapshot ${former}`;
}
