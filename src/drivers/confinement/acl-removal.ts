/**
 * Removes POSIX ACLs, which files inherit from a default ACL above them. On such a file, `chmod` sets the mask of the
 * ACL (acl(5)): the group does not get the rights, and the users that the ACL names do. Node.js has no call for this.
 */

import { execFile } from "node:child_process";
import { promisify } from "node:util";

import { UserError } from "../../base/errors.ts";

/** The numbers of getxattr(2) and removexattr(2). */
const systemCalls: Partial<Record<NodeJS.Architecture, readonly [number, number]>> = {
  x64: [191, 197],
  arm64: [8, 14],
};

/** Checks for an ACL before removing it: on some file systems, removing an absent ACL changes the ctime. */
const program = `
my ($get, $remove) = map { $_ + 0 } splice @ARGV, 0, 2;
my @names = ("system.posix_acl_access", "system.posix_acl_default");
for my $path (@ARGV) {
  for my $name (@names) {
    syscall($get, $path, $name, 0, 0) <= 0 or syscall($remove, $path, $name) == 0
      or syscall($get, $path, $name, 0, 0) <= 0 or die "$path keeps its ACL\\n";
  }
}`;

/** Afterwards, only their modes decide who can open these files, and the directories pass no ACL on. */
export async function removeAcls(paths: readonly string[]): Promise<void> {
  const calls = systemCalls[process.arch];
  if (calls === undefined) return;
  const args = ["-e", program, "--", ...calls.map(String), ...paths];
  const env = { PATH: "/usr/local/bin:/usr/bin:/bin" };
  await promisify(execFile)("perl", args, { env }).catch((error: Error & { stderr?: string }) => {
    const why = error.stderr?.trim() || String((error as NodeJS.ErrnoException).code);
    throw new UserError("DRIVER_FAILED", `the ACL of ${paths[0]} could not be checked and removed: ${why}`, {
      next: "Check that its file system is writable, and try again. `setfacl -b` removes an ACL.",
    });
  });
}
