# Attaches the program of guest-egress.ts to a cgroup, unless it is there. Node.js has no system call for BPF.
#
#     perl guest-egress.pl CGROUP BIT
#
# The numbers and the layouts are those of linux/bpf.h.

use strict;
use POSIX ();

my ($path, $bit) = ($ARGV[0], hex $ARGV[1]);
my ($PROG_LOAD, $PROG_ATTACH, $PROG_GET_FD_BY_ID, $OBJ_GET_INFO_BY_FD, $PROG_QUERY) = (5, 8, 13, 15, 16);
my ($CGROUP_SKB, $INET_EGRESS, $ALLOW_MULTI, $SOCK_STREAM, $SYN_SENT) = (8, 1, 2, 1, 2);
my $name = "blixard_guest";
my $call = { x86_64 => 321, aarch64 => 280 }->{ (POSIX::uname())[4] } or die "this processor is not supported\n";

# The kernel may write to the attributes, so they are passed by reference.
sub bpf {
  my $result = syscall($call, $_[0], $_[1], length $_[1]);
  $result >= 0 or die "the kernel refuses a BPF program: $!\n";
  return $result;
}

sub address { return unpack("Q", pack("P", $_[0])); }

sub is_attached {
  my $ids = "\0" x (4 * 64);
  my $query = pack("L4 Q L x36", $_[0], $INET_EGRESS, 0, 0, address($ids), 64);
  bpf($PROG_QUERY, $query);
  for my $id (unpack("L" . unpack("x24 L", $query), $ids)) {
    my $info = "\0" x 80;
    my $by_id = pack("L", $id);
    my $request = pack("L2 Q", bpf($PROG_GET_FD_BY_ID, $by_id), length $info, address($info));
    bpf($OBJ_GET_INFO_BY_FD, $request);
    return 1 if unpack("x64 Z16", $info) eq $name;
  }
  return 0;
}

# Each row has the operation, the two registers, an offset and a constant. A jump counts from the next row.
my $program = join "", map { pack("C C s l", $_->[0], $_->[1] | $_->[2] << 4, $_->[3], $_->[4]) } (
  [0x61, 2, 1, 8, 0],               #  0  r2 = skb->mark
  [0x45, 2, 0, 9, $bit],            #  1  if r2 & BIT goto 11
  [0x79, 1, 1, 168, 0],             #  2  r1 = skb->sk
  [0x15, 1, 0, 11, 0],              #  3  if r1 == 0 goto 15
  [0x85, 0, 0, 0, 95],              #  4  r0 = bpf_sk_fullsock(r1)
  [0x15, 0, 0, 9, 0],               #  5  if r0 == 0 goto 15
  [0x61, 2, 0, 8, 0],               #  6  r2 = sk->type
  [0x55, 2, 0, 7, $SOCK_STREAM],    #  7  if r2 != SOCK_STREAM goto 15
  [0x61, 2, 0, 72, 0],              #  8  r2 = sk->state
  [0x15, 2, 0, 5, $SYN_SENT],       #  9  if r2 == SYN_SENT goto 15
  [0x05, 0, 0, 2, 0],               # 10  goto 13
  [0xa7, 2, 0, 0, $bit],            # 11  r2 ^= BIT
  [0x63, 1, 2, 8, 0],               # 12  skb->mark = r2
  [0xb7, 0, 0, 0, 1],               # 13  r0 = 1, which passes the packet
  [0x95, 0, 0, 0, 0],               # 14  return r0
  [0xb7, 0, 0, 0, 0],               # 15  r0 = 0, which drops it
  [0x95, 0, 0, 0, 0],               # 16  return r0
);

sysopen(my $cgroup, $path, POSIX::O_RDONLY()) or die "its cgroup cannot be opened: $!\n";
exit if is_attached(fileno $cgroup);
my $licence = "Apache-2.0\0";
my @code = (length($program) / 8, address($program), address($licence));
my $load = pack("L2 Q2 x24 Z16 L2", $CGROUP_SKB, @code, $name, 0, $INET_EGRESS);
my $attach = pack("L4", fileno $cgroup, bpf($PROG_LOAD, $load), $INET_EGRESS, $ALLOW_MULTI);
bpf($PROG_ATTACH, $attach);
