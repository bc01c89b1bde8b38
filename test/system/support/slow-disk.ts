/** A disk whose durable writes take long, for the processes that get its environment. It needs gcc. */

import { execFileSync } from "node:child_process";
import { mkdtempSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** Every `every`th durable write of a process takes longer than usual, evenly distributed up to `longestMs`. */
export interface Spikes {
  readonly every: number;
  readonly longestMs: number;
}

/** A library for LD_PRELOAD. The compiler gets the path of the file with the delays as DELAYS. */
const source = `
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

static unsigned long writes;

static long next_delay_ms(void) {
  long usual_ms, every, longest_ms;
  FILE *file = fopen(DELAYS, "re");
  if (file == NULL) return 0;
  int fields = fscanf(file, "%ld %ld %ld", &usual_ms, &every, &longest_ms);
  fclose(file);
  if (fields != 3) return 0;
  unsigned long count = __atomic_add_fetch(&writes, 1, __ATOMIC_RELAXED);
  if (every == 0 || count % every != 0) return usual_ms;
  /* The spikes cycle through ten lengths, and the first is the longest. */
  long tenths = 10 - (count / every - 1) * 7 % 10;
  return usual_ms + (longest_ms - usual_ms) * tenths / 10;
}

static void delay(void) {
  int former_errno = errno;
  long ms = next_delay_ms();
  /* A negative number is the pid of the only process that does not hang. */
  for (; ms < 0 && -ms != getpid(); ms = next_delay_ms()) usleep(10000);
  struct timespec left = { ms / 1000, ms % 1000 * 1000000 };
  while (ms > 0 && nanosleep(&left, &left) != 0 && errno == EINTR) continue;
  errno = former_errno;
}

/* O_SYNC includes the bit of O_DSYNC. */
static int is_durable(int fd) {
  int flags = fcntl(fd, F_GETFL);
  return flags != -1 && (flags & O_DSYNC) != 0;
}

/* dlsym is not safe in signal handlers, which call write. So the functions are looked up when the library is loaded. */
#define DELAYED(condition, result, name, parameters, arguments) \\
  static result (*real_##name) parameters; \\
  __attribute__((constructor)) static void find_##name(void) { real_##name = dlsym(RTLD_NEXT, #name); } \\
  result name parameters { \\
    if (real_##name == NULL) find_##name(); \\
    if (condition) delay(); \\
    return real_##name arguments; \\
  }
#define DELAYED_WRITE(name, parameters, arguments) DELAYED(is_durable(fd), ssize_t, name, parameters, arguments)

DELAYED(1, int, fsync, (int fd), (fd))
DELAYED(1, int, fdatasync, (int fd), (fd))
DELAYED_WRITE(write, (int fd, const void *data, size_t size), (fd, data, size))
DELAYED_WRITE(writev, (int fd, const struct iovec *parts, int count), (fd, parts, count))
DELAYED_WRITE(pwrite, (int fd, const void *data, size_t size, off_t at), (fd, data, size, at))
DELAYED_WRITE(pwrite64, (int fd, const void *data, size_t size, off64_t at), (fd, data, size, at))
DELAYED_WRITE(pwritev, (int fd, const struct iovec *parts, int count, off_t at), (fd, parts, count, at))
DELAYED_WRITE(pwritev64, (int fd, const struct iovec *parts, int count, off64_t at), (fd, parts, count, at))
`;

/**
 * Delays `fsync`, `fdatasync`, and writes to files that are open with O_DSYNC or O_SYNC. It is fast until `setDelay` is
 * called. Daemons may share one disk, or have one each.
 */
export class SlowDisk {
  /** For `LaunchOptions`. Child processes that inherit it have the slow disk, too. */
  readonly environment: Readonly<Record<string, string>>;
  readonly #delays: string;

  /** `directory` gets the library and the file with the delays. */
  constructor(directory: string) {
    const own = mkdtempSync(join(directory, "slow-disk-"));
    const library = join(own, "slow-disk.so");
    this.#delays = join(own, "delays");
    const options = ["-shared", "-fPIC", `-DDELAYS=${JSON.stringify(this.#delays)}`, "-o", library];
    execFileSync("gcc", [...options, "-x", "c", "-", "-ldl"], { input: source });
    // Requests through io_uring would bypass the library.
    this.environment = { LD_PRELOAD: library, UV_USE_IO_URING: "0" };
  }

  /** Sets the delay of the durable writes that begin from now on, also in running processes. */
  setDelay(usualMs: number, spikes: Spikes = { every: 0, longestMs: usualMs }): void {
    const numbers = [usualMs, spikes.every, spikes.longestMs].map(Math.round);
    writeFileSync(`${this.#delays}.next`, numbers.join(" "));
    renameSync(`${this.#delays}.next`, this.#delays);
  }

  /** Lets the durable writes of all other processes hang until the next call of `setDelay`. */
  hangExcept(pid: number): void {
    this.setDelay(-pid);
  }
}
