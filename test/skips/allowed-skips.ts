/** The tests that `.ci/run` may skip. Any other skip fails its part. */

export interface AllowedSkip {
  readonly file: string;
  /** A part of the title of the test or of its `describe`. */
  readonly title: string;
  /** Why a machine on which `.ci/run` has installed everything can still be unable to run the test. */
  readonly reason: string;
}

const onlyWithoutRoot = "It needs a user other than root. `npm test` on the fresh Debian 13 has one.";
const directIo = "The kernel or the file system of the temporary directory may have no direct I/O with io_uring.";

export const allowedSkips: readonly AllowedSkip[] = [
  {
    file: "test/unit/drivers/qemu/guests/guest-image.test.ts",
    title: "says how to make a kernel readable",
    reason: onlyWithoutRoot,
  },
  { file: "test/conformance/vm/program-user.test.ts", title: "only root can choose the user", reason: onlyWithoutRoot },
  {
    file: "test/system/web/console-server.test.ts",
    title: "without root, the process says that it has no user of its own",
    reason: "It needs a user other than root, and most other system tests need root.",
  },
  {
    file: "test/system/failover/workers.test.ts",
    title: "a worker without KVM says why",
    reason: "It needs a machine without KVM.",
  },
  {
    file: "test/unit/client/importers/foreign-nvram.test.ts",
    title: "variables of the 2 MiB firmware",
    reason: "Newer releases of the package ovmf lack this firmware.",
  },
  {
    file: "test/unit/drivers/qemu/disks/software-raid.test.ts",
    title: "a disk on software RAID gets the page cache",
    reason: directIo,
  },
  { file: "test/system/replicas/direct-copy.test.ts", title: "a guest that writes all the time", reason: directIo },
];
