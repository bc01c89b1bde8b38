/**
 * Freezes the file systems of a guest for a moment, by its agent. While they are frozen, all that programs have written
 * is on the disk, and nothing is half written.
 */

import { UserError } from "../../base/errors.ts";
import { within } from "../../base/time-limits.ts";
import { type Freeze, freezeResult } from "./freeze-result.ts";
import type { GuestInput, GuestOutput } from "../driver.ts";

/** Time for the agent to answer and to freeze the file systems. */
const freezeMs = 10_000;
/** Time for the guest to report that it has thawed. */
const thawMs = 5_000;
/** Time after which the guest thaws by itself, whatever happened to this daemon. */
const thawAfterS = 10;

/**
 * Freezes the file systems on disks, the last mounted first. Waits for a line, then thaws them. The exit code is 0 if
 * they were frozen until then.
 */
const script = `
found=; seen=
while read -r device directory rest; do
  case "$device" in /dev/loop*|/dev/ram*|/dev/zram*|/dev/sr*) continue ;; /dev/*) ;; *) continue ;; esac
  case " $seen " in *" $device "*) continue ;; esac
  seen="$seen $device"; found="$directory $found"
done < /proc/mounts
frozen=
thaw() { for directory in $frozen; do fsfreeze --unfreeze "$directory"; done; }
for directory in $found; do
  if fsfreeze --freeze "$directory"; then frozen="$directory $frozen"; else thaw; exit 3; fi
done
if [ -z "$frozen" ]; then echo none; else echo frozen; fi
read -r -t ${thawAfterS} line; code=$?
thaw
exit $code
`;

/** Runs a command in the guest. */
export type RunInGuest = (
  argv: readonly string[],
  signal: AbortSignal,
  input: GuestInput,
) => AsyncIterable<GuestOutput>;

/** Calls `capture` while the file systems are frozen. Calls it as well if they cannot be. */
export async function whileFrozen(run: RunInGuest, capture: () => Promise<void>): Promise<Freeze> {
  let thaw = (): void => undefined;
  const asked = new Promise<void>((resolve) => (thaw = resolve));
  let isSent = false;
  const next = async (): Promise<Buffer | null> => {
    await asked;
    if (isSent) return null;
    isSent = true;
    return Buffer.from("thaw\n");
  };
  let report = (_state: string): void => undefined;
  const state = new Promise<string>((resolve) => (report = resolve));
  // The command is never aborted: the agent would kill it, and the file systems would stay frozen.
  const ended = follow(run(["sh", "-c", script], new AbortController().signal, { next }), report).catch(
    (error: unknown) => {
      report("failed");
      return error instanceof UserError ? error.message : String(error);
    },
  );
  const reached = await within(freezeMs, state, "late");
  try {
    await capture();
  } finally {
    thaw();
  }
  if (reached === "none") return { frozen: false, warning: "" };
  const problem =
    reached === "late" ? "its agent does not answer" : await within(thawMs, ended, "its agent does not answer");
  return freezeResult(problem);
}

/** Reports the first line of the output. Returns why the file systems were not frozen until the end, or null. */
async function follow(output: AsyncIterable<GuestOutput>, report: (state: string) => void): Promise<string | null> {
  let errors = "";
  for await (const piece of output) {
    if (piece.kind === "stdout") report(piece.data.toString().trim());
    if (piece.kind === "stderr") errors += piece.data.toString();
    if (piece.kind !== "exit") continue;
    report("failed");
    return piece.code === 0 ? null : errors.trim().split("\n")[0] || "they were thawed too early";
  }
  return "its agent does not answer";
}
