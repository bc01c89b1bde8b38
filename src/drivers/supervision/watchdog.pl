# The watchdog of one VM: a keeper (`keeper.pl`) that does not descend from the guard. So it acts while the guard stands
# still, and the daemon can replace it.
#
#     perl - --watches UUID --until MS --for PID STARTTIME --with KEEPER
#
# It finds the process of the VM in `identity.json`, and exits when that has ended.

my (undef, $uuid, undef, $firstUntilMs, undef, $daemonPid, $daemonStart, undef, $keeper) = @ARGV;
require $keeper;
our ($keeperName, $pid, $startTime, @marks, $untilMs, $onAnswer);

my $directory = readlink("/proc/self/cwd") =~ s/ \(deleted\)$//r;

sub accept_identity {
  my ($name, $text) = @_;
  return if $name ne "identity.json";
  my %identity = $text =~ /"(uuid|pid|startTime)":\s*"?([\w-]+)"?\s*[,}]/g;
  return if $pid || $identity{uuid} ne $uuid || $identity{pid} <= 1 || $identity{startTime} !~ /^\d+$/;
  ($pid, $startTime) = ($identity{pid} + 0, $identity{startTime});
}

# The process of a runner has the uuid in its environment. Its children inherit the environment, so only the leader of
# the process group counts.
sub claims_uuid {
  my ($process) = @_;
  my ($named) = content_of("/proc/$process/cmdline") =~ /(?:^|\0)-uuid\0([^\0]*)/;
  return $named eq $uuid if defined $named;
  return leads_its_group($process) && has_variables($process, "BLIXARD_VM_UUID=$uuid");
}

# Finds the process of the VM by its command line, if the daemon died before it wrote the identity.
sub search_vm {
  for my $process (all_processes()) {
    # Another node on this machine may run the same VM.
    next if readlink("/proc/$process/cwd") ne $directory || !claims_uuid($process);
    my $start = start_time_of($process);
    next if $start eq "";
    ($pid, $startTime) = ($process + 0, $start);
    return;
  }
}

# Looks for the process of the VM. Returns false if there will be none.
sub await_vm {
  ask_reader("identity.json");
  return 1 if $pid;
  # The VM has ended and was deleted before this process had read its identity.
  return readlink("/proc/self/cwd") !~ / \(deleted\)$/ if start_time_of($daemonPid) eq $daemonStart;
  # The daemon has ended, so no identity will be written after this.
  ask_reader("identity.json");
  # During `exec` a process has no arguments for a moment, so search more than once.
  for (1 .. 5) {
    search_vm() if !$pid;
    return 1 if $pid;
    sleep_ms(20);
  }
  return 0;
}

$SIG{PIPE} = $SIG{CHLD} = "IGNORE";
($keeperName, $untilMs, $onAnswer) = ("watchdog", $firstUntilMs, \&accept_identity);
raise_priority();
until ($pid) {
  await_vm() or exit;
  sleep_ms(100) if !$pid;
}
# The run directory alone is not sufficient, because the next run in it may have begun.
@marks = ("BLIXARD_RUN=$directory", "BLIXARD_RUNNER=$pid");
keep_vm();
