/**
 * Lets many clients connect to a published port of the user network at once.
 *
 * QEMU listens there with a backlog of 1, so the kernel drops the third client of a burst, which tries again after 1, 3
 * and 7 seconds. A second `listen` on the same socket only changes the backlog. So this module borrows the sockets of
 * QEMU (pidfd_getfd(2)), and listens again. No proxy is in the way of the data, and nothing depends on the daemon.
 *
 * Node.js has no such system call, but Perl, which every Debian has. It needs the right to trace QEMU. Root has it, and
 * so has the user of QEMU unless `kernel.yama.ptrace_scope` is set. Without it, the port works as QEMU has opened it.
 */

import { logUnexpected } from "../../../base/os/expected-errors.ts";
import { runTool, ToolError } from "../../network/tools.ts";

/** The kernel limits it to `net.core.somaxconn`. */
const backlog = 4_096;

/** The two system calls have the same numbers on all architectures. ESRCH and EBADF: QEMU or its socket is gone. */
const script = String.raw`
use Socket;
my ($pid, $backlog) = map { $_ + 0 } @ARGV;
my $process = syscall(434, $pid, 0);
exit if $process < 0 && $!{ESRCH};
die "pidfd_open: $!\n" if $process < 0;
opendir(my $files, "/proc/$pid/fd") or $!{ENOENT} and exit or die "/proc/$pid/fd: $!\n";
for my $number (grep { readlink("/proc/$pid/fd/$_") =~ /^socket:/ } readdir $files) {
  my $copy = syscall(438, $process, $number + 0, 0);
  next if $copy < 0 && ($!{ESRCH} || $!{EBADF});
  die "pidfd_getfd: $!\n" if $copy < 0;
  open(my $socket, "+<&=", $copy) or next;
  my $listens = unpack("i", getsockopt($socket, SOL_SOCKET, SO_ACCEPTCONN) // "");
  listen($socket, $backlog) if $listens && sockaddr_family(getsockname($socket)) == AF_INET;
}
`;

/** Must be called when QEMU has opened TCP ports. Never rejects. */
export async function raiseBacklog(pid: number): Promise<void> {
  try {
    await runTool(["perl", "-", String(pid), String(backlog)], script);
  } catch (error) {
    const problem = "a published port takes only two new connections at a time";
    logUnexpected(error instanceof ToolError ? `${problem}: ${error.message}` : error);
  }
}
