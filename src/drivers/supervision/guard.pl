# The guard of a VM: starts the VM, and lets the kernel end it with its lease (`spec/Freeze.tla`).
#
# A keeper needs a processor before it can act, and may wait for a disk without knowing it. So the last word belongs to
# a timer of the kernel, which sends SIGKILL to the guard. The guard is the parent of the VM, and the VM dies with it.
#
#     daemon ── guard ─┬─ VM
#                      └─ keeper ── reader       see keeper.pl
#
# 1. The keeper tells the guard each deadline, and by when the VM must be frozen or killed. The guard sets the timer
#    shortly after that time, and answers. It lets the program of the VM run only if the first deadline lies ahead.
# 2. At the deadline, the keeper freezes or kills the VM. If the kernel confirms a freeze, the timer moves to the end of
#    the longest freeze. The keeper confirms a thaw only when the guard has set the timer for the new deadline.
# 3. If the keeper is late, the timer expires.
#
# Invariant: while a VM with a deadline is not frozen, the timer is set, and lies within the kill budget. A process that
# waits for a disk does not exit. So while the VM lives, the guard is locked in memory and uses nothing but pipes.
#
# If the guard dies, the kernel kills the VM and its process group, and the keeper kills what has left that group. If
# the keeper dies, the guard does both.
#
#     perl guard.pl UUID CALLS GROUP +NAME=VALUE... +-- +PROGRAM +ARGUMENT...
#
# CALLS has the numbers of the system calls. GROUP is the group of the VM; empty: that of the daemon. The arguments of
# the VM have the prefix +, because any process with the arguments `-uuid UUID` counts as the VM. File descriptors: 3
# reports the process of the VM to the daemon, 4 is stdin of the VM, 5 its stdout and stderr.
#
# The guard runs in the run directory. The file `guard` has up to three lines: the processes of the VM and the guard,
# the exit status as a shell gives it, and the time of the end. A SIGKILL after the deadline leaves the status empty, so
# that the daemons of release 0.6.0 also take it for the end of the lease.

require(__FILE__ =~ s/guard\.pl$/keeper.pl/r);
our ($keeperName, $pid, $startTime, @marks, $untilMs, $onLimit, $onReader, $wait);

my ($uuid, $calls, $group, @words) = @ARGV;
my %calls = $calls =~ /(\w+)=(\d+)/g;
my $guard = $$;

my ($SIGKILL, $CLOCK_BOOTTIME, $TIMER_ABSTIME, $PR_SET_PDEATHSIG, $MCL_CURRENT, $WNOHANG) = (9, 7, 1, 1, 1, 1);
my ($F_SETFL, $F_SETOWN, $F_SETSIG, $O_ASYNC) = (4, 8, 10, 020000);
# `noDeadlineMs` in base/time-limits.ts.
my $noDeadlineMs = 999_999_999_999_999;
# The timer leaves the keeper this time after the deadline, and after the limit for a freeze. The kill budget is at
# least 400 ms, and that limit is half of it.
my ($afterDeadlineMs, $afterLimitMs) = (300, 100);
# The longest wait for the keeper after the end of the VM.
my $notesMs = 500;

# The VM begins as this script, whose arguments identify it for a later daemon before the present one learns of it.
my $launch = <<'END';
guard=$1
shift 3
if ! command -v "$1" >/dev/null; then
  echo "$1 is not there, or not executable" >&3
  exit 127
fi
echo "$$ $guard" >guard || exit
read -r stat </proc/$$/stat
echo "$stat" >&3 || exit # the daemon has died, and the next one may not have seen this process
unset PWD OLDPWD
exec "$@" <&4 >&5 2>&5 3>&- 4<&- 5>&-
END

# Returns whether the system call has succeeded. It may write into an argument, so they are not copied.
sub call {
  my $number = $calls{ +shift } + 0;
  return syscall($number, @_) != -1;
}

sub new_pipe {
  pipe(my $reading, my $writing) or die "the guard gets no pipe: $!\n";
  return ($reading, $writing);
}

sub close_descriptors {
  for my $descriptor (@_) {
    open(my $file, "<&=", $descriptor) or next;
    close $file;
  }
}

# Without root, this fails unless RLIMIT_MEMLOCK allows it. The timer then still works, unless a disk hangs.
sub lock_memory {
  call("mlockall", $MCL_CURRENT);
}

# The VM

# The child waits for a byte on the returned pipe before it runs anything.
sub fork_vm {
  my ($gate, $opener) = new_pipe();
  $pid = fork // die "the guard cannot start a process: $!\n";
  return $opener if $pid;
  close $opener;
  call("setsid") or die "the VM gets no session: $!\n";
  if ($group ne "") {
    $( = $group;
    $) = $group;
    $( == $group && $) == $group or die "the VM cannot get the group $group: $!\n";
  }
  # A change of the group would clear this.
  call("prctl", $PR_SET_PDEATHSIG, $SIGKILL, 0, 0, 0) or die "the VM cannot be tied to its guard: $!\n";
  sysread($gate, my $byte, 1) && getppid == $guard or exit 1;
  s/^\+// for @words;
  while ((my $variable = shift @words) ne "--") {
    my ($name, $value) = split /=/, $variable, 2;
    $ENV{$name} = $value;
  }
  $ENV{BLIXARD_GUARD} = "$uuid.$guard.";
  exec("/bin/sh", "-c", $launch, "sh", $guard, "-uuid", $uuid, @words) or die "/bin/sh cannot be run: $!\n";
}

# Makes the kernel send SIGKILL to the process group of the VM when the other end of this pipe is closed (fcntl(2)).
sub kill_group_at_end_of {
  my ($pipe) = @_;
  fcntl($pipe, $F_SETOWN, -$pid) && fcntl($pipe, $F_SETSIG, $SIGKILL) && fcntl($pipe, $F_SETFL, $O_ASYNC)
    or die "the processes of the VM cannot be tied to its guard: $!\n";
}

sub remove_cgroup {
  my ($cgroup) = content_of("cgroup") =~ /^(.*-$pid)$/ or return;
  for (1 .. 50) {
    return if rmdir($cgroup) || !-d $cgroup;
    sleep_ms(20);    # the kernel still frees the memory of the VM
  }
}

# The keeper

sub run_keeper {
  my ($toGuard, $fromGuard) = @_;
  close_descriptors(3);
  reopen_clock();
  $SIG{CHLD} = "IGNORE";
  my $lastOrder = "";
  $onLimit = sub {
    my $order = pack("q2", @_);
    return if $order eq $lastOrder;
    # Without an answer, the guard has died, and the VM with it.
    syswrite($toGuard, $lastOrder = $order) && sysread($fromGuard, my $answer, 1);
  };
  $wait = sub { !is_readable($fromGuard, @_) };
  $onReader = sub {
    close $toGuard;
    lock_memory();
  };
  start_reader();
  lock_memory();
  # No program runs yet, so these readings may wait for the disk. A renewal can make one incomplete.
  for (1 .. 5) {
    last if accept_lease(content_of("lease"));
  }
  report_limit();
  keep_vm();
  remove_cgroup();
  exit 0;
}

# The timer

my ($timer, $clockOffsetMs);

sub kernel_clock_ms {
  my $time = pack("q2", 0, 0);
  call("clock_gettime", $CLOCK_BOOTTIME, $time);
  my ($seconds, $nanoseconds) = unpack("q2", $time);
  return $seconds * 1000 + int($nanoseconds / 1e6);
}

sub create_timer {
  # struct sigevent: the value, the signal, and SIGEV_SIGNAL.
  my ($event, $id) = (pack("q i i x48", 0, $SIGKILL, 0), pack("i", 0));
  call("timer_create", $CLOCK_BOOTTIME, $event, $id) or die "the guard gets no timer: $!\n";
  $timer = unpack("i", $id);
  # In a container, /proc/uptime may count from its start. A delay between the readings makes a result too small.
  ($clockOffsetMs) = sort { $b <=> $a } map { kernel_clock_ms() - since_boot_ms() } 1 .. 5;
}

# Without an argument, it stops the timer. The time is absolute, so a delay of this process does not move it.
sub set_timer {
  my ($atMs) = @_;
  my $ms = defined $atMs ? $atMs + $clockOffsetMs : 0;
  my $setting = pack("q4", 0, 0, int($ms / 1000), $ms % 1000 * 1e6);
  call("timer_settime", $timer, $TIMER_ABSTIME, $setting, 0) or kill("KILL", $guard);
}

# The guard

# Returns the time for the timer, or undef if the VM has no deadline.
sub accept_order {
  ($untilMs, my $limitMs) = unpack("q2", $_[0]);
  return undef if $untilMs >= $noDeadlineMs;
  my ($earliestMs, $wantedMs) = ($untilMs + $afterDeadlineMs, $limitMs + $afterLimitMs);
  return $wantedMs > $earliestMs ? $wantedMs : $earliestMs;
}

# Ends the child that waits to become the VM, and tells the daemon why.
sub refuse_launch {
  my ($report, $reason) = @_;
  kill("KILL", $pid);
  waitpid($pid, 0);
  syswrite($report, "$reason\n");
  exit 1;
}

# Returns the status of the VM if the keeper has exited because of its end. /proc shows that end when the first thread
# has exited, but there is a status only after the last. The timer still runs.
sub status_without_keeper {
  return undef if start_time_of($pid) ne "";
  kill("KILL", -$pid);
  sweep();
  return waitpid($pid, 0) == $pid ? $? : undef;
}

# Follows the orders of the keeper. Returns the status of the VM, or undef if the keeper has died.
sub await_end {
  my ($fromKeeper, $toKeeper) = @_;
  # SIGCHLD ends the wait, unless it arrives just before.
  until (waitpid($pid, $WNOHANG) == $pid) {
    is_readable($fromKeeper, 500) or next;
    sysread($fromKeeper, my $order, 16) or return status_without_keeper();
    set_timer(accept_order($order));
    syswrite($toKeeper, "1");
  }
  return $?;
}

# Does nothing if the next process of the VM has a guard already. This one was then frozen with its scope.
sub record_end {
  my ($status, $endedMs) = @_;
  open(my $file, "+<:unix", "guard") or return;
  sysread($file, my $text, 64);
  return if $text ne "$pid $guard\n";
  my $signal = $status & 127;
  my $shown = $signal == 0 ? $status >> 8 : $signal == $SIGKILL && $endedMs >= $untilMs ? "" : 128 + $signal;
  syswrite($file, "$shown\n$endedMs\n");
}

my $opener = fork_vm();
($keeperName, $startTime, @marks) = ("guard", start_time_of($pid), "BLIXARD_GUARD=$uuid.$guard.");
# When the machine shuts down, all processes get a SIGTERM, and the VM must have time to shut down. The VM inherits
# neither this nor the priority.
$SIG{$_} = "IGNORE" for qw(HUP INT TERM PIPE);
raise_priority();
close_descriptors(4, 5);

my ($fromKeeper, $toGuard) = new_pipe();
my ($fromGuard, $toKeeper) = new_pipe();
my ($lifeline, $lifelineEnd) = new_pipe();
kill_group_at_end_of($lifeline);
create_timer();
if ((fork // die "the guard cannot start its keeper: $!\n") == 0) {
  close $_ for $opener, $fromKeeper, $toKeeper, $lifelineEnd;
  run_keeper($toGuard, $fromGuard);
}
close $_ for $toGuard, $fromGuard, $lifeline;
# Closing a file can wait for its disk, and an exit closes all files before it signals the children.
open($_, ">", "/dev/null") for *STDOUT, *STDERR;
open(my $report, ">&=", 3) or exit 1;
lock_memory();

sysread($fromKeeper, my $firstOrder, 16) or refuse_launch($report, "");
my $firstTimerMs = accept_order($firstOrder);
refuse_launch($report, "expired") if since_boot_ms() >= $untilMs;
set_timer($firstTimerMs);
syswrite($opener, "1");
syswrite($toKeeper, "1");
close $_ for $opener, $report;

$SIG{CHLD} = sub { };
my $status = await_end($fromKeeper, $toKeeper);
kill("KILL", -$pid);
my $endedMs = since_boot_ms();
set_timer() if defined $status;
close $toKeeper;
sweep();
# The daemon reads the notes of the keeper when it has the status. The keeper exits when it has written them.
1 while is_readable($fromKeeper, $notesMs) && sysread($fromKeeper, my $order, 16);
record_end($status, $endedMs) if defined $status;
remove_cgroup();
