import { expect, onTestFinished, test } from "vitest";
import { waitForRun } from "../../../../src/client/backup/backup-wait.ts";
import { UserError } from "../../../../src/base/errors.ts";
import { DaemonSession } from "../../../../src/client/session/daemon-session.ts";
import { connectClient } from "../../../../src/transport/client.ts";
import { errorOf, handlersOf, startServer } from "../../transport/loopback.ts";

test("a wait that ends with --timeout says how far the run is, and that it continues", async () => {
  let nowMs = 0;
  let calls = 0;
  const listBackups = async () => {
    calls += 1;
    if (calls === 1)
      return { schedules: [{ name: "nightly" }], backups: [{ state: "done" }, { state: "running", vm: "db" }] };
    nowMs = 30_000;
    throw new UserError("TIMEOUT", "no answer within 44 ms");
  };
  const get = async () => ({ vm: { jobs: [{ kind: "backup", bytes: 2 ** 29, totalBytes: 2 ** 31 }] } });
  const { address } = await startServer(handlersOf({ cluster: { listBackups }, vm: { get } }));
  const clock = { now: () => nowMs, sleep: async () => undefined };
  const daemon = new DaemonSession({ address, timeoutMs: 30_000, notify: () => {}, clock, connect: connectClient });
  onTestFinished(() => daemon.close());
  const { code, message, place } = await errorOf(waitForRun(daemon, "nightly"));
  expect([code, message]).toEqual([
    "TIMEOUT",
    expect.stringMatching(/run of schedule nightly.*1 of 2 have ended; db: 512.* MiB of 2.* GiB$/),
  ]);
  expect(place.next).toMatch(/^The run continues/);
});
