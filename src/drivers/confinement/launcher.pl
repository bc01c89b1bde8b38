# Opens what a confined program may use but cannot open itself, writes the file `pid`, and becomes the command, which
# gives up root. So the process keeps its pid, its working directory and its parent. Node.js has no ioctl for a tap.
#
#     perl launcher.pl KIND:DESCRIPTOR:NAME... -- COMMAND...
#
# KIND is `path` for a file or directory that the program opens through /proc/self/fd, `device`, or `tap`. A tap that
# does not exist is made, and ends with the program.

use strict;
use POSIX ();

my ($O_PATH, $TUNSETIFF, $IFF_TAP, $IFF_NO_PI, $IFF_VNET_HDR) = (010000000, 0x400454ca, 0x2, 0x1000, 0x4000);

# A change of the user ends the link to the guard for a moment. The command checks that the parent is still the same.
$ENV{BLIXARD_PARENT} = getppid if $ENV{BLIXARD_GUARD};

sub fail {
  print STDERR "the launcher cannot $_[0]: $!\n";
  exit 126;
}

while ((my $order = shift @ARGV) ne "--") {
  my ($kind, $descriptor, $name) = split /:/, $order, 3;
  my $path = $kind eq "tap" ? "/dev/net/tun" : $name;
  sysopen(my $file, $path, $kind eq "path" ? $O_PATH : POSIX::O_RDWR()) or fail("open $path");
  if ($kind eq "tap") {
    my $request = pack("Z16 S x22", $name, $IFF_TAP | $IFF_NO_PI | $IFF_VNET_HDR);
    ioctl($file, $TUNSETIFF, $request) or fail("open the tap device $name");
  }
  POSIX::dup2(fileno $file, $descriptor) or fail("pass on $name");
}

my $pid;
sysopen($pid, "pid", POSIX::O_WRONLY() | POSIX::O_CREAT() | POSIX::O_TRUNC(), 0600) && syswrite($pid, "$$\n")
  or fail("write the file pid");
exec { $ARGV[0] } @ARGV or fail("run $ARGV[0]");
