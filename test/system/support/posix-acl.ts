/** Sets and finds POSIX ACLs by their extended attributes, because `setfacl` is seldom installed. */

import { execFileSync } from "node:child_process";

const calls = process.arch === "arm64" ? { set: 5, get: 8 } : { set: 188, get: 191 };

/** Gives a directory a default ACL by which user 1 may read, and the group gets these rights, such as 5 for r-x. */
export function setDefaultAcl(directory: string, groupRights: number): void {
  // Version 2, then tag, rights and id of: the owner, a user, the group, the mask, and the others.
  const value = `pack("V(vvV)*", 2, 1, 7, -1, 2, 5, 1, 4, ${groupRights}, -1, 16, 5, -1, 32, 0, -1)`;
  const program = `my ($name, $value) = ("system.posix_acl_default", ${value});
    syscall(${calls.set}, $ARGV[0], $name, $value, length $value, 0) == 0 or die $!`;
  execFileSync("perl", ["-e", program, directory]);
}

export function hasAcl(path: string, kind: "access" | "default"): boolean {
  const program = `my $name = "system.posix_acl_${kind}"; print syscall(${calls.get}, $ARGV[0], $name, 0, 0)`;
  return Number(execFileSync("perl", ["-e", program, path], { encoding: "utf8" })) > 0;
}
