/** Every row of the tables of troubles reaches every front end, and so does a kind that a newer daemon sends. */

import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import type { Paint } from "../../../../src/cli/terminal/paint.ts";
import { workerList } from "../../../../src/cli/views/cluster/worker-view.ts";
import { vmList } from "../../../../src/cli/views/vms/vm-list.ts";
import { vmStatus } from "../../../../src/cli/views/vms/vm-view.ts";
import { nodeWarnings, workloadWarnings } from "../../../../src/client/monitoring/trouble-warnings.ts";
import { networkNotes } from "../../../../src/client/networks/network-text.ts";
import { countTroubles, troubleLine } from "../../../../src/client/monitoring/trouble-count.ts";
import { nodeTroubleTable } from "../../../../src/core/state-machine/model/troubles/node-troubles.ts";
import { vmTroubleTable } from "../../../../src/core/state-machine/model/troubles/vm-troubles.ts";
import { alerts } from "../../../../src/monitoring/metrics/alerts.ts";
import type { BackupView, VmResponse, VmView } from "../../../../src/transport/messages.generated.ts";
import { plainText } from "../../../../src/web/sentence.ts";
import { listPage } from "../../../../src/web/views/lists.ts";
import { overviewPage } from "../../../../src/web/views/overview.ts";
import { eventOf, stateOf, vmOf } from "../../web/sample-state.ts";

const marking: Paint = (tone, text) => `<${tone}>${text}`;
const answerOf = (vm: VmView) => ({ vm, freshness: null }) as VmResponse;
const listOf = (vms: readonly VmView[]) => ({ vms: [...vms], freshness: null, truncated: false });

const warningsAbout = (vms: readonly VmView[]) => workloadWarnings({ vm: vms, service: [] });

/** Other sections of `cluster health` present these. */
const withSection = ["disk-wait", "no-replica", "damaged-disk", "no-backup"];

function casesOf(table: Readonly<Record<string, { label: string; severity: string }>>) {
  const rows = [...Object.entries(table), ["newer", { label: "newer", severity: "down" }] as const];
  return rows.map(([kind, row]) => {
    const trouble = { kind, label: row.label, severity: row.severity, reason: "the cause", reasonPhrase: "" };
    return { kind, trouble };
  });
}

test.each(casesOf(vmTroubleTable))("no front end calls a VM well: $kind", ({ kind, trouble }) => {
  const isState = ["unreachable", "unknown", "waiting", "failed"].includes(kind);
  const vm = vmOf("db", { observed: isState ? kind : "running", troubles: [trouble] });
  for (const answer of [vmList(listOf([vm])), vmStatus(answerOf(vm))]) {
    expect(answer.text(marking)).toContain(trouble.label);
    expect(answer.text(marking)).not.toContain("<good>");
    expect(JSON.stringify(answer.json)).toContain(`"troubles":[{"kind":"${kind}"`);
  }
  expect(warningsAbout([vm])).toEqual(withSection.includes(kind) ? [] : [expect.stringMatching(/^VM db .*the cause/)]);
  const failed = kind === "no-backup" ? [{} as BackupView] : [];
  const count = countTroubles({ vm: [vm], service: [] }, failed, []);
  expect(troubleLine(count).split(":")[0]).toBe("1 trouble");
  expect([count.down, count.unknown]).toEqual(kind === "unknown" ? [0, 1] : [Number(trouble.severity === "down"), 0]);
  const state = stateOf([vm]);
  expect(listPage(state.workloads.vm, new URLSearchParams()).rows[0]?.state.tone).toMatch(/^(wait|bad)$/);
  expect(overviewPage(state).headline).not.toBe("db runs");
});

test.each(casesOf(nodeTroubleTable))("no front end calls a node well: $kind", ({ kind, trouble }) => {
  const sample = stateOf([]);
  const workers = sample.workers.map((worker) => ({ ...worker, troubles: [trouble] }));
  const listed = workerList({ workers, freshness: null }).text(marking);
  expect([listed?.includes(trouble.label), listed?.includes("healthy")]).toEqual([true, false]);
  expect(overviewPage({ ...sample, workers }).workers[0]?.state.tone).toMatch(/^(wait|bad)$/);
  const warnings = nodeWarnings([{ name: "n1", status: { ...sample.own, troubles: [trouble] } }]);
  const hasSection = ["silent", "no-leader", "pool-unavailable", "pool-filling"].includes(kind);
  expect(warnings).toEqual(hasSection ? [] : [expect.stringMatching(/^n1 .*the cause/)]);
});

test("each alert that a row names exists", () => {
  const named = [...Object.values(vmTroubleTable), ...Object.values(nodeTroubleTable)].flatMap(
    (row) => row.alert ?? [],
  );
  expect(alerts.map(({ name }) => name)).toEqual(expect.arrayContaining(named));
});

test("the manual lists every kind with its severity", () => {
  const page = readFileSync(new URL("../../../../docs/reference/troubles.md", import.meta.url), "utf8");
  const listed = [...page.matchAll(/^\| `([\w-]+)` \| (down|warning) \|/gm)].map(([, kind, how]) => `${kind} ${how}`);
  const rows = [...Object.entries(vmTroubleTable), ...Object.entries(nodeTroubleTable)];
  expect(listed).toEqual(rows.map(([kind, { severity }]) => `${kind} ${severity}`));
});

test("health names ten unhealthy VMs and counts the rest", () => {
  const vms = Array.from({ length: 25 }, (_, at) => vmOf(`v${at}`, {}, { health: "unhealthy", healthDetail: "why" }));
  const warnings = warningsAbout([vmOf("fine"), ...vms]);
  expect(warnings).toHaveLength(11);
  expect(warnings[0]).toBe("VM v0 is unhealthy: why; see `blixard vm status v0`");
  expect(warnings[10]).toBe("15 more of the VMs are unhealthy; see `blixard vm list`");
});

test("a guest that its disk has paused is not called resuming, and its group not running", () => {
  const vm = vmOf("db", { observed: "paused" }, { waiting: "the disk is full" });
  expect(vmList(listOf([vm])).text(marking)).toContain("<bad>paused (waits for disk)");
  expect(listPage(stateOf([vm]).workloads.vm, new URLSearchParams()).hasPaused).toBe(true);
});

test.each([
  ["running", "port 8080 answers on every node"],
  ["stopped", "port 8080 will answer on every node when the VM runs"],
])("the port of a VM that is %s", (observed, note) => {
  const publish = [{ protocol: "tcp", address: "0.0.0.0", port: 8080, guestPort: 80 }];
  const vm = vmOf("web", { observed }, { publish, nics: [{ network: "lan", mac: "52:54:00:00:00:01" }] });
  expect(networkNotes(answerOf(vm))).toEqual([note]);
});

describe("since when a worker is silent", () => {
  const electedMs = Date.now() - 30_000;
  const failedMs = electedMs - 7_200_000;
  const election = eventOf({ kind: "leader", timeMs: electedMs });
  const failure = eventOf({ kind: "worker", what: "failed", nodeId: "n3", timeMs: failedMs });
  const drain = eventOf({ kind: "worker", what: "draining", nodeId: "n3", timeMs: failedMs + 1 });

  test.each([
    ["its lease expired before the election", true, [failure, drain, election], electedMs, failedMs, /^silent for 2 h/],
    ["that event is too old to be kept", true, [election], electedMs, undefined, /^silent$/],
    ["it may have been silent before the election", false, [failure, election], electedMs, undefined, /^silent$/],
    [
      "it fell silent after the election",
      false,
      [failure, election],
      electedMs + 20_000,
      electedMs + 20_000,
      /^silent for /,
    ],
  ])("%s", (_title, leaseExpired, events, countedMs, expectedMs, word) => {
    const sample = stateOf([], { events, silentSinceMs: new Map([["n3", countedMs]]) });
    const workers = sample.workers.map((one) => (one.name === "n3" ? { ...one, health: "failed", leaseExpired } : one));
    const page = overviewPage({ ...sample, workers });
    const { text } = page.needs[0]!;
    if (expectedMs === undefined) expect(plainText(text)).toBe("n3 does not answer");
    else expect(text).toContainEqual({ timeMs: expectedMs });
    expect(page.workers[2]?.state.word).toMatch(word);
  });
});
