/** Settings as users see them, and what a running daemon takes over. */

import { Parser } from "@oclif/core";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { withNodeFile } from "../../../../src/cli/work/machine/node-file.ts";
import NodeStart from "../../../../src/cli/commands/node/start.ts";
import { parseConfig } from "../../../../src/daemon/host/config.ts";
import { changesBetween, checkedSettings, settingsIn, takenOver } from "../../../../src/daemon/host/settings.ts";

const options = { name: "n1", listen: "127.0.0.1:7100", dataDir: "/data" };

test("every flag of a daemon is a setting, and its value is one that the configuration file accepts", async () => {
  const settings = checkedSettings({
    ...options,
    advertise: "127.0.0.1:7200",
    metrics: "127.0.0.1:7180",
    programUser: "nobody",
    rebootCommand: "systemctl reboot",
    clockDriftPpm: 1_000,
    traceBudgetMib: 4_096,
    archiveBudgetMib: 512,
    heartbeatMs: 1_000,
    electionTimeoutMs: 2_500,
  });
  const flags = Object.keys(NodeStart.flags).filter((name) => name !== "config" && name !== "daemon");
  expect(settings.map(({ name }) => name).sort()).toEqual(flags.sort());

  const directory = mkdtempSync(join(tmpdir(), "blixard-settings-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "node.yaml");
  writeFileSync(path, settings.map(({ name, value }) => `${name}: ${value}\n`).join(""));
  const { argv } = await withNodeFile(["--config", path], NodeStart.flags, NodeStart.baseFlags);
  const parsed = await Parser.parse([...argv], { flags: NodeStart.flags, args: {}, strict: true });
  expect(parsed.flags).toMatchObject({
    heartbeat: 1_000,
    "election-timeout": 2_500,
    "disk-stall-bound": 7_500,
    "clock-drift-bound": 1_000,
    "trace-file-size": 64,
    "trace-budget": 4_096,
    "audit-retention": 400 * 86_400_000,
    "trace-archive-budget": 512,
    "event-budget": 1_024,
    "history-memory": 14,
    "worker-lease": 20_000,
  });
});

test("a running daemon takes over log level and limits, and keeps what needs a restart", () => {
  const former = parseConfig({ ...options, sources: { heartbeat: "flag" } });
  const next = parseConfig({
    ...options,
    logLevel: "debug",
    historyEntries: 10,
    heartbeatMs: 40,
    sources: { heartbeat: "file", "log-level": "file", "history-entries": "file" },
  });
  expect(changesBetween(former, next)).toEqual([
    { name: "log-level", former: "info", value: "debug", needsRestart: false },
    { name: "heartbeat", former: "50ms", value: "40ms", needsRestart: true },
    { name: "history-entries", former: "65536", value: "10", needsRestart: false },
  ]);
  const config = takenOver(former, next);
  const inForce = new Map(settingsIn(config).map(({ name, value, source }) => [name, [value, source]]));
  expect(["log-level", "heartbeat", "history-entries", "id"].map((name) => inForce.get(name))).toEqual([
    ["debug", "file"],
    ["50ms", "flag"],
    ["10", "file"],
    ["n1", "default"],
  ]);
  // The next reload still says what waits for a restart.
  expect(changesBetween(config, next).map(({ name }) => name)).toEqual(["heartbeat"]);
});
