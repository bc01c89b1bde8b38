import { expect, test } from "vitest";
import { parseDrift } from "../../../../src/cli/views/cluster/drift.ts";
import NodeStart from "../../../../src/cli/commands/node/start.ts";
import { parseConfig } from "../../../../src/daemon/host/config.ts";
import type { DaemonOptions } from "../../../../src/daemon/host/config.ts";
import { handwrittenPages, textOf } from "../../../manual.ts";

const given: DaemonOptions = { name: "n1", listen: "127.0.0.1:7100", dataDir: "/tmp/n1" };

test("the default times fit together, and leases are off by default", () => {
  const { raft, diskStallMs } = parseConfig(given);
  expect(raft).toMatchObject({ heartbeatMs: 50, electionTimeoutMs: 300, clockDriftPpm: null });
  expect(diskStallMs).toBe(900);
  expect(parseConfig({ ...given, electionTimeoutMs: 1_000 }).diskStallMs).toBe(3_000);
  expect(parseConfig(given).diskStallAdapts).toBe(true);
  expect(parseConfig({ ...given, diskStallMs: 900 }).diskStallAdapts).toBe(false);
});

test("each election timeout up to a minute works with the default bound on writes", () => {
  expect(parseConfig({ ...given, electionTimeoutMs: 60_000 }).diskStallMs).toBe(60_000);
});

test.each<readonly [Partial<DaemonOptions>, string]>([
  [{ heartbeatMs: 9 }, "--heartbeat of at least 10ms"],
  [{ electionTimeoutMs: 60_001 }, "--election-timeout of at most a minute"],
  [{ heartbeatMs: 200 }, "at most half the election timeout"],
])("the advice for %o is: %s", (options, advice) => {
  expect(() => parseConfig({ ...given, ...options })).toThrow(
    expect.objectContaining({ place: { next: expect.stringContaining(advice) } }),
  );
});

test.each<readonly [string, Partial<DaemonOptions>]>([
  ["a heartbeat longer than half the election timeout", { heartbeatMs: 200 }],
  ["a bound on writes shorter than the election timeout", { diskStallMs: 299 }],
  ["a bound on writes of more than a minute", { diskStallMs: 60_001 }],
  ["clocks that do not drift at all", { clockDriftPpm: 0 }],
  ["clocks that drift by more than a fifth", { clockDriftPpm: 200_001 }],
  ["half a millionth", { clockDriftPpm: 1.5 }],
])("%s is refused", (_what, options) => {
  expect(() => parseConfig({ ...given, ...options })).toThrow(expect.objectContaining({ code: "INVALID_CONFIG" }));
});

test.each([
  ["10.0.0.1:0", /has no port/],
  ["0.0.0.0:7100", /would listen on 0.0.0.0:7100, but other nodes need one address/],
  ["[::]:7100", /other nodes need one address/],
])("%s is refused as an address for other machines", (listen, message) => {
  expect(() => parseConfig({ ...given, listen })).toThrow(message);
});

test.each(["192.0.2.1:7180", "0.0.0.0:7180", "node1.example.org:7180"])(
  "%s is refused as an address for metrics",
  (metrics) => {
    expect(() => parseConfig({ ...given, metrics })).toThrow(/would send metrics to other machines without encryption/);
  },
);

test("a daemon may listen on every address if it has one for other nodes", () => {
  expect(parseConfig({ ...given, listen: "0.0.0.0:7100", advertise: "10.0.0.1:7100" }).advertise).toBe("10.0.0.1:7100");
});

test("every `node start` in the help and the manual has a valid configuration", () => {
  const shown = [
    ...NodeStart.examples,
    ...handwrittenPages.filter((page) => page.startsWith("docs/")).map(textOf),
  ].join("\n");
  // A loop of the shell numbers its nodes with $n.
  const commands = shown.replaceAll("$n", "1").match(/node start .*/g) ?? [];
  expect(commands.length).toBeGreaterThanOrEqual(3);
  for (const command of commands) {
    const valueOf = (flag: string): string | undefined => new RegExp(`--${flag} (\\S+)`).exec(command)?.[1];
    const listen = valueOf("listen") ?? given.listen;
    const advertise = valueOf("advertise");
    expect(
      () => parseConfig({ ...given, listen, ...(advertise === undefined ? {} : { advertise }) }),
      command,
    ).not.toThrow();
  }
});

test("drift is written as a percentage, and rounded up", () => {
  expect([parseDrift("0.1%"), parseDrift("20%"), parseDrift("0.00015%")]).toEqual([1_000, 200_000, 2]);
  for (const wrong of ["0%", "21%", "1", "-1%", "1 %", "", "NaN%"]) {
    expect(() => parseDrift(wrong), wrong).toThrow(expect.objectContaining({ code: "INVALID_ARGUMENT" }));
  }
});
