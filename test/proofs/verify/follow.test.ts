import { appendFileSync, cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { latestCheckpoint, writeCheckpoint } from "../../../src/checker/verify/checkpoints/checkpoint.ts";
import { Continuation } from "../../../src/checker/verify/checkpoints/continuation.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { type Followed, type FollowOptions, followTraces } from "../../../src/checker/verify/follow/follow.ts";
import { sizeOf } from "../../conformance/sample-files.ts";
import { blixard } from "../../unit/cli/captured.ts";
import { writeSlowly } from "../../unit/checker/verify/follow/running-nodes.ts";
import { samplePath } from "../../samples/sample-path.ts";

const sample = samplePath("accepted/leader-killed");
const { steps } = sizeOf(sample);

let directory = "";
beforeEach(() => void (directory = mkdtempSync(join(tmpdir(), "blixard-follow-"))));
afterEach(() => rmSync(directory, { recursive: true, force: true }));

/** Follows the nodes n1 to n3 in `directory` until a rejection, or until `isEnough`. */
function following(isEnough: () => boolean, options: Partial<FollowOptions> = {}): Promise<Followed> {
  const stop = new AbortController();
  return followTraces({
    paths: ["n1", "n2", "n3"].map((node) => join(directory, node)),
    specDirectory: ownSpecDirectory(),
    signal: stop.signal,
    onState: (state) => {
      if (isEnough() && state.missing === null && state.behindMs < 1) stop.abort();
    },
    ...options,
  });
}

test.each([1, 2, 3])("a correct run is accepted while it is written (seed %i)", async (seed) => {
  let isWritten = false;
  const writing = writeSlowly(sample, directory, { seed }).then(() => (isWritten = true));
  const { verdict, state } = await following(() => isWritten);
  await writing;
  expect(verdict).toMatchObject({ kind: "accepted", steps });
  expect(state).toMatchObject({ steps, absent: [], missing: null });
});

test("a follower says during a long pass how far it is behind", async () => {
  await writeSlowly(sample, directory, { seed: 1 });
  let nowMs = performance.now();
  const clock = vi.spyOn(performance, "now").mockImplementation(() => (nowMs += 500));
  onTestFinished(() => clock.mockRestore());
  const stop = new AbortController();
  const { state } = await following(() => false, { signal: stop.signal, onState: () => stop.abort() });
  expect(state.steps).toBeLessThan(steps / 2);
  expect(state.behindMs).toBeGreaterThan(2_000);
});

test("the next follower continues at the checkpoint of the last one, while the nodes write", async () => {
  let isWritten = false;
  let checked = 0;
  let read = 0;
  // On a busy machine, the nodes would write everything before the first follower looks again.
  const waits = (lines: number): boolean => lines > checked + read + 100;
  const writing = writeSlowly(sample, directory, { seed: 4, waits }).then(() => (isWritten = true));
  const checkpoints = join(directory, "checkpoints");
  let written = 0;
  while (checked < steps) {
    const continuation = new Continuation(latestCheckpoint(checkpoints));
    const stop = new AbortController();
    const { verdict } = await following(() => false, {
      continuation,
      signal: stop.signal,
      checkpointEveryMs: 0,
      onCheckpoint: () => void (written++, continuation.wrote(writeCheckpoint(checkpoints, continuation.next!))),
      onState: (state) => {
        read = state.lines;
        if (state.steps > 150 || (isWritten && state.behindMs < 1)) stop.abort();
      },
    });
    expect(verdict).toMatchObject({ kind: "accepted" });
    checked += verdict.steps;
    read = 0;
  }
  await writing;
  expect(checked).toBe(steps);
  expect(written).toBeGreaterThan(2);
});

test("one changed field is found within seconds", async () => {
  let at = 0;
  let changedMs = 0;
  let isFound = false;
  const writing = writeSlowly(sample, directory, {
    seed: 1,
    isStopped: () => isFound,
    change: (line) => {
      const { event, entries, matchIndex } = line;
      if (changedMs > 0 || line.clock < 200) return line;
      if (event !== "HandleAppendEntriesRequest" || (entries as readonly unknown[]).length === 0) return line;
      changedMs = performance.now();
      at = line.clock;
      return { ...line, matchIndex: Number(matchIndex) + 1 };
    },
  });
  const { verdict } = await following(() => false);
  isFound = true;
  expect(performance.now() - changedMs).toBeLessThan(5_000);
  await writing;
  expect(verdict).toMatchObject({ kind: "rejected", code: "TRACE_REFUSED", event: { clock: at } });
});

test("a line that names a node without traces waits for them; after a time they count as missing", async () => {
  for (const node of ["n1", "n2"]) cpSync(join(sample, node), join(directory, node), { recursive: true });
  const { verdict } = await following(() => false, { silenceTimeoutMs: 300 });
  expect(verdict).toMatchObject({ kind: "rejected", code: "TRACE_GAP", what: expect.stringContaining("are missing") });
  const stop = new AbortController();
  const late = await following(() => false, {
    signal: stop.signal,
    onState: ({ missing, steps: checked }) => {
      if (missing !== null) cpSync(join(sample, "n3"), join(directory, "n3"), { recursive: true });
      if (checked === steps) stop.abort();
    },
  });
  expect(late.verdict).toMatchObject({ kind: "accepted", steps });
});

/** Copies the sample, of which `node` has only the lines up to `clock`. Returns a function that adds the others. */
function copyOfAge(node: string, clock: number): () => void {
  cpSync(sample, directory, { recursive: true });
  const rests = readdirSync(join(directory, node)).map((name) => {
    const path = join(directory, node, name);
    const lines = readFileSync(path, "utf8").split(/(?<=\n)/);
    const old = lines.filter((line) => (JSON.parse(line) as { clock: number }).clock <= clock);
    if (old.length === 0) rmSync(path);
    else writeFileSync(path, old.join(""));
    return { path, text: lines.slice(old.length).join("") };
  });
  return () => rests.forEach(({ path, text }) => appendFileSync(path, text));
}

test.each([
  ["at once", 2_000],
  ["after the check has said for whom it waits", 0],
])("a copy that is older than the others is no violation, if it grows %s", async (_when, settlingMs) => {
  let update: (() => void) | undefined = copyOfAge("n3", 200);
  const stop = new AbortController();
  const { verdict } = await following(() => false, {
    settlingMs,
    signal: stop.signal,
    onState: ({ steps: checked, waitingFor }) => {
      if (checked === steps) stop.abort();
      if (checked === 0 || (settlingMs === 0 && waitingFor.join() !== "n3")) return;
      update?.();
      update = undefined;
    },
  });
  expect(verdict).toMatchObject({ kind: "accepted", steps });
});

test("checks at checkpoints make progress with copies of different age", async () => {
  const update = copyOfAge("n3", 200);
  const check = () => blixard("verify", "--json", "--checkpoint", join(directory, "checked"), directory);
  const first = JSON.parse((await check()).stdout) as { steps: number };
  expect(first).toMatchObject({ kind: "accepted", warnings: [expect.stringContaining("waiting for n3")] });
  // No progress is an error.
  expect(JSON.parse((await check()).stdout)).toMatchObject({ code: "TRACE_GAP" });
  update();
  expect(JSON.parse((await check()).stdout)).toMatchObject({ kind: "accepted", steps: steps - first.steps });
});

test("the command prints the state and the verdict when its time is up", async () => {
  cpSync(sample, directory, { recursive: true });
  // Such a part of a line stays behind after `kill -9`, until the daemon starts again.
  const [last = ""] = readdirSync(join(directory, "n1")).sort().slice(-1);
  appendFileSync(join(directory, "n1", last), '{"group":"me');
  const ended = await blixard("verify", "--follow", directory, join(directory, "later"), "--timeout", "3s");
  expect(ended).toMatchObject({ exit: 0, stdout: expect.stringContaining(`Accepted: ${steps} steps of 3 nodes`) });
  expect(ended.stderr).toContain("following n1, n2, n3; there is no");
  expect(ended.stderr).toContain("the time limit of 3 s has passed: all lines so far were checked");
  const none = await blixard("verify", "--follow", join(directory, "later"), "--timeout", "1s", "--json");
  expect(none.exit).toBe(8);
  expect(JSON.parse(none.stdout.trimEnd().split("\n").at(-1) ?? "")).toMatchObject({ error: { code: "TRACE_EMPTY" } });
});

test("no sample with a mistake is accepted", async () => {
  // Half a line at the end may still be completed.
  const rejected = readdirSync(samplePath("rejected")).filter((name) => name !== "torn-tail");
  for (const name of rejected.filter((_, at) => at % 6 === 0)) {
    const { verdict } = await following(() => true, { paths: [samplePath("rejected", name)], silenceTimeoutMs: 2_000 });
    expect([name, verdict.kind]).toEqual([name, "rejected"]);
  }
});
