# The loop of a keeper, which freezes or kills a VM when its lease has expired. It needs no help from the daemon or
# QEMU: a suspended daemon could not kill the VM, and a suspended QEMU could not obey. The watchdog (`watchdog.pl`) and
# a child of the guard (`guard.pl`) both run it.
#
# It runs in the run directory. It reads `lease`: the end of the lease by the clock of /proc/uptime, written twice so
# that an incomplete write is detected. If the file `freezer` permits it, it freezes the VM at that time, and holds it
# until there is a new lease (`freezer.ts`). Otherwise it kills the VM. Only then does it write `fenced.json` and the
# log (`last-sighting.ts`).
#
#     keeper ── reader       The keeper opens only files of /proc and of cgroups. Its child, the reader, opens those
#                            of the run directory, because a disk that hangs must not keep the VM alive.
#
# Every VM has keepers, and Perl needs a small part of the memory of Node.js. The programs load no module, so the
# interpreter alone is enough.

# Set by the program: its name, the process of the VM, and the variables that mark the processes of this run.
our ($keeperName, $pid, $startTime, @marks);
# The last known deadline.
our $untilMs = 0;
# The program may replace these. `$onLimit` gets the deadline, and the time by which the VM must be frozen or killed.
# `$wait` sleeps between two checks, and returns false if the VM must be killed at once.
our ($onLimit, $onReader, $onAnswer) = (sub { }, sub { }, sub { });
our $wait = \&nap_ms;

# Time between two checks near the deadline, and the longest wait for the reader.
my $checkMs = 100;
# The lease and the state of the VM are read this often, and at every check if the lease ends soon. So the keeper knows
# a recent lease if the disk hangs later.
my $readMs = 500;
# A reader that has this many unanswered requests hangs, and gets no more.
my $mostRequests = 8;

open(my $uptime, "<:unix", "/proc/uptime") or die "/proc/uptime is unreadable: $!\n";
# The last time at which the VM was alive and not held in its freezer.
my $aliveMs;
my $isHeld = 0;
# The content of the file `freezer`, and the last deadline that this keeper has confirmed.
my ($permission, $confirmedMs) = ("", 0);
my ($requests, $answers, $unanswered, $received);

# Returns the content of a file; "" if it cannot be read.
sub content_of {
  my ($path) = @_;
  open(my $file, "<:unix", $path) or return "";
  my $text = "";
  1 while sysread($file, $text, 4096, length $text);
  return $text;
}

sub since_boot_ms {
  sysseek($uptime, 0, 0) && sysread($uptime, my $text, 64) or die "/proc/uptime is unreadable: $!\n";
  return int($text * 100 + 0.5) * 10;
}

# A child shares the position in an inherited file with its parent, so it needs its own.
sub reopen_clock {
  open($uptime, "<:unix", "/proc/uptime") or die "/proc/uptime is unreadable: $!\n";
}

sub sleep_ms {
  my ($ms) = @_;
  select(undef, undef, undef, $ms / 1000);
}

# A single long sleep would not count the time in which the machine is suspended.
sub nap_ms {
  my ($ms) = @_;
  sleep_ms($ms < $checkMs ? $ms : $checkMs);
  return 1;
}

# Returns whether the file has data or has ended, within `$ms`.
sub is_readable {
  my ($file, $ms) = @_;
  vec(my $files = "", fileno $file, 1) = 1;
  return select($files, undef, undef, $ms > 0 ? $ms / 1000 : 0) > 0;
}

# The reader

# Answers each line with one line. `NAME` reads a file, `NAME TEXT` replaces it in one step, and `log TEXT` appends to
# the log. The lease is followed by `|` and the permission. That is read first, because a thaw withdraws it after the
# renewal. Exits when the keeper has ended.
sub serve_files {
  my ($input, $output) = @_;
  umask 077;
  while (my $request = <$input>) {
    my ($name, $text) = $request =~ /^(\S+) ?(.*)/;
    if ($text eq "") {
      my $rest = $name eq "lease" ? " |" . content_of("freezer") : "";
      $text = (substr(content_of($name), 0, 2048) . $rest) =~ tr/\n/ /r;
    } elsif ($name eq "log") {
      syswrite(STDOUT, "$text\n");
    } elsif (open(my $file, ">", "$name.$keeperName.new")) {
      syswrite($file, "$text\n") && rename("$name.$keeperName.new", $name);
    }
    syswrite($output, "$name $text\n");
  }
  exit 0;
}

sub start_reader {
  pipe(my $input, my $toReader) && pipe(my $fromReader, my $output) or return;
  my $child = fork // return;
  if ($child == 0) {
    close $toReader;
    close $fromReader;
    $onReader->();
    serve_files($input, $output);
  }
  ($requests, $answers, $unanswered, $received) = ($toReader, $fromReader, 0, "");
}

# Sends a request to the reader, and handles its answers for at most $checkMs. A later call handles a late answer.
sub ask_reader {
  my ($request) = @_;
  my $endMs = since_boot_ms() + $checkMs;
  # A note is written only once, so it may wait behind all other requests.
  my $isNote = $request =~ / /;
  # The second round replaces a reader that was killed.
  for (1 .. 2) {
    start_reader() if !$requests;
    return if !$requests;
    if ($unanswered < $mostRequests * ($isNote ? 2 : 1)) {
      syswrite($requests, "$request\n");
      $unanswered++;
    }
    return if await_answers($endMs);
    ($requests, $answers) = ();
  }
}

# Returns false if the reader has ended.
sub await_answers {
  my ($endMs) = @_;
  while ($unanswered > 0 && is_readable($answers, $endMs - since_boot_ms())) {
    sysread($answers, $received, 4096, length $received) or return 0;
    while ($received =~ s/^(\S+) (.*)\n//) {
      my ($name, $text) = ($1, $2);
      $unanswered--;
      $name eq "lease" ? accept_lease($text) : $onAnswer->($name, $text);
    }
  }
  return 1;
}

# Returns whether the lease is complete.
sub accept_lease {
  my ($text) = @_;
  $permission = $text =~ /\|(.*?) ?$/ ? $1 : "";
  $text =~ /^\s*(\d+) \1(?:\s|$)/ or return 0;
  $untilMs = $1 + 0;
  return 1;
}

# Processes

sub all_processes {
  opendir(my $proc, "/proc") or die "/proc is unreadable: $!\n";
  return grep { /^\d+$/ } readdir $proc;
}

# Returns the fields of /proc/PID/stat from the third on. The second may contain any character, so they are counted from
# the last `)`.
sub stat_of {
  my ($process) = @_;
  my $stat = content_of("/proc/$process/stat");
  return split(" ", substr($stat, rindex($stat, ")") + 1), 21);
}

# Returns the start time of a live process, otherwise "".
sub start_time_of {
  my ($state, $start) = (stat_of(@_))[0, 19];
  return $state eq "Z" || $state eq "X" ? "" : $start // "";
}

sub leads_its_group {
  my ($process) = @_;
  return (stat_of($process))[2] == $process;
}

# A thread that has ended shows no environment. If that is the first one, the others may still run.
sub environment_of {
  my ($process) = @_;
  my $environment = content_of("/proc/$process/environ");
  return $environment if $environment ne "" || start_time_of($process) ne "";
  opendir(my $threads, "/proc/$process/task") or return "";
  return join("\0", map { content_of("/proc/$process/task/$_/environ") } grep { /^\d+$/ } readdir $threads);
}

sub has_variables {
  my ($process, @variables) = @_;
  my $environment = "\0" . environment_of($process) . "\0";
  return !grep { index($environment, "\0$_\0") < 0 } @variables;
}

sub vm_lives {
  my $nowMs = since_boot_ms();
  return 0 if start_time_of($pid) ne $startTime;
  my (undef, undef, $cgroup) = permitted();
  $aliveMs = $nowMs if !$isHeld && !($cgroup && is_frozen($cgroup));
  return 1;
}

# Kills the processes that the VM has started outside of its process group. A process that has got SIGKILL starts no
# other, so this does not wait for its end.
sub sweep {
  my %isKilled;
  while (my @found = grep { !$isKilled{$_} && has_variables($_, @marks) } all_processes()) {
    kill("KILL", @found);
    $isKilled{$_} = 1 for @found;
  }
}

# Kills the VM and all that it has started, and then notes the time.
sub kill_vm {
  my $isLeader = leads_its_group($pid);
  # A signal to the group succeeds if any member gets it, so the VM gets its own.
  my $killedMs = kill("KILL", $pid) && since_boot_ms();
  kill("KILL", -$pid) if $isLeader;
  sweep();
  ask_reader(sprintf("log process %d had got SIGKILL at %.0f ms", $pid, $killedMs)) if $killedMs;
}

# Kills the VM because of its lease, and waits for its end.
sub fence {
  kill_vm();
  my $ranMs = defined $aliveMs ? sprintf(',"atMs":%.0f', $aliveMs) : "";
  ask_reader(sprintf('fenced.json {"pid":%d,"untilMs":%.0f%s}', $pid, $untilMs, $ranMs));
  for (my $pauseMs = 10; vm_lives(); $pauseMs += 10 * ($pauseMs < $checkMs)) {
    sleep_ms($pauseMs);
  }
}

# The freezer

# Returns the time to confirm a freeze, its longest duration and the cgroup; nothing if the VM must not be frozen.
sub permitted {
  return $permission =~ m{^\d+ (\d+) (\d+) (/.+)$};
}

# Whether the freeze was asked for, and nobody has ended it or taken the VM out of its cgroup.
sub is_held {
  my ($cgroup) = @_;
  my ($name) = $cgroup =~ m{([^/]+)$};
  return content_of("$cgroup/cgroup.freeze") eq "1\n" && content_of("/proc/$pid/cgroup") =~ m{^0::.*/\Q$name\E$}m;
}

sub is_frozen {
  my ($cgroup) = @_;
  return is_held($cgroup) && content_of("$cgroup/cgroup.events") =~ /^frozen 1$/m;
}

# Reads the permission and the lease. Returns false if only older ones are known at `$endMs`.
sub read_afresh {
  my ($endMs) = @_;
  return 0 if !$requests || !await_answers($endMs) || $unanswered > 0;
  ask_reader("lease");
  return $requests && await_answers($endMs) && $unanswered == 0;
}

# Returns true if the kernel has confirmed the freeze by `$endMs`. The other keeper or the daemon may have asked for it
# already.
sub freeze {
  my ($cgroup, $endMs) = @_;
  return 1 if is_frozen($cgroup);
  since_boot_ms() <= $endMs && open(my $file, "+<:unix", "$cgroup/cgroup.freeze") or return 0;
  syswrite($file, "1") or return 0;
  while (since_boot_ms() <= $endMs) {
    return since_boot_ms() <= $endMs if is_frozen($cgroup);
    sleep_ms(10);
  }
  return 0;
}

# Returns true when the frozen VM has a new lease. Otherwise it has ended, or must be killed.
sub hold {
  my ($cgroup, $endMs) = @_;
  $isHeld = 1;
  $onLimit->($untilMs, $endMs);
  while (vm_lives()) {
    $isHeld = is_held($cgroup);
    return 0 if !$isHeld || since_boot_ms() >= $endMs;
    ask_reader("lease");
    if (since_boot_ms() < $untilMs) {
      $isHeld = 0;
      return 1;
    }
    $wait->($checkMs) or return 0;
  }
  return 0;
}

# The deadline

sub report_limit {
  my ($confirmMs) = permitted();
  $onLimit->($untilMs, $untilMs + ($confirmMs // 0));
}

# A thaw waits for this file. A keeper whose VM has ended must not write it, because the next run may have begun.
sub confirm_deadline {
  report_limit();
  return if $confirmedMs == $untilMs || !vm_lives();
  ask_reader(sprintf("$keeperName.until %.0f", $confirmedMs = $untilMs));
}

# Called when the deadline has passed at `$nowMs`. Returns true if the VM has a new one, and need not be killed.
sub outlast_lease {
  my ($nowMs) = @_;
  my ($confirmMs) = permitted() or return 0;
  report_limit();
  read_afresh($untilMs + $confirmMs) or return 0;
  return 1 if $nowMs < $untilMs;
  ($confirmMs, my ($holdMs, $cgroup)) = permitted() or return 0;
  freeze($cgroup, $untilMs + $confirmMs) && hold($cgroup, $untilMs + $holdMs) or return 0;
  confirm_deadline();
  return 1;
}

# Returns false if the VM must be killed.
sub check_lease {
  my ($nowMs) = @_;
  ask_reader("lease");
  return 0 if $nowMs >= $untilMs && vm_lives() && !outlast_lease($nowMs);
  $permission eq "thawing" ? confirm_deadline() : report_limit();
  return 1;
}

# Returns when the VM and all that it has started are killed, or have ended.
sub keep_vm {
  my $nextReadMs = 0;
  for (;;) {
    # The clock is read first. Otherwise a delay between the two readings would make a renewed lease look expired.
    my $nowMs = since_boot_ms();
    if ($nowMs >= $nextReadMs || $nowMs >= $untilMs) {
      $nextReadMs = $nowMs + ($nowMs + 2 * $readMs >= $untilMs ? $checkMs : $readMs);
      fence() if !check_lease($nowMs) && vm_lives();
      last if !vm_lives();
    }
    my $leftMs = ($nextReadMs < $untilMs ? $nextReadMs : $untilMs) - since_boot_ms();
    next if $leftMs <= 0 || $wait->($leftMs);
    kill_vm() if vm_lives();
    last;
  }
  sweep();
  syswrite(STDOUT, sprintf("process %d was last seen alive at %.0f ms\n", $pid, $aliveMs)) if defined $aliveMs;
}

# Gives this process and its later children priority over the VMs on a busy machine; needs root.
sub raise_priority {
  setpriority(0, 0, -10);
}

1;
