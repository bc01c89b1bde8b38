/** The notifier with a real mail server on loopback that refuses some recipients. Its clock is virtual (row X7). */

import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { SMTPServer } from "smtp-server";
import { expect, onTestFinished, test, vi } from "vitest";
import type { Envelope } from "../../../src/core/state-machine/model/commands.ts";
import { notifyLevel } from "../../../src/core/state-machine/model/level.ts";
import { changesAfter } from "../../../src/core/state-machine/state/incidents.ts";
import { Notifier, type NotifierParts } from "../../../src/daemon/notifier.ts";
import { type Delivery, deliver } from "../../../src/monitoring/notify/delivery.ts";
import type { Json } from "../../system/support/program.ts";
import { StateLog, name, worker } from "../core/state-machine/state-log.ts";
import { troublesIn } from "../core/worker/duties/trouble-survey.ts";

// `test/system/monitoring/notifications.test.ts` has the process around it.
vi.mock("../../../src/daemon/host/notify-process.ts", () => ({
  deliverBy: (_command: unknown, delivery: Delivery) => track(deliver(delivery)),
}));
const deliveries: Promise<unknown>[] = [];
const track = <T>(delivery: Promise<T>): Promise<T> => (deliveries.push(delivery), delivery);

async function openSite() {
  const dataDir = mkdtempSync(join(tmpdir(), "blixard-recipients-"));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  /** The code with which the server refuses a recipient, or the data of a mail. */
  const refusals: { anna?: number; bob?: number; data?: number } = {};
  const inbox: string[] = [];
  const answer = (responseCode?: number) => responseCode && Object.assign(new Error("no"), { responseCode });
  const userOf = ({ address }: Json): "anna" | "bob" => address.split("@")[0];
  const relay = new SMTPServer({
    authOptional: true,
    disableReverseLookup: true,
    disabledCommands: ["STARTTLS"],
    closeTimeout: 1,
    onRcptTo: (recipient: Json, _: Json, done: Json) => done(answer(refusals[userOf(recipient)])),
    async onData(stream: Json, { envelope }: Json, done: Json) {
      const states = (await text(stream)).match(/firing|resolved/g)?.join(" ");
      if (refusals.data === undefined) inbox.push(...envelope.rcptTo.map((to: Json) => `${userOf(to)} ${states}`));
      done(answer(refusals.data));
    },
  }).on("error", () => {});
  await once(relay.server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void relay.close());

  const log = StateLog.started(notifyLevel);
  const server = `smtp://127.0.0.1:${(relay.server.address() as AddressInfo).port}`;
  const mail = { to: ["anna@b.test", "bob@B.test"], from: "a@b.test", server };
  log.accept(worker("n1"));
  log.accept({ kind: "notify-set", name: name("ops"), settings: { mail, everyMs: 60_000 } });
  const toggleLease = (): void => {
    const { epoch = 0, held = false } = log.state.leases.get("n1") ?? {};
    const lease = { node: "n1", epoch };
    log.accept(
      held ? { kind: "lease-expire", ...lease } : { kind: "lease-acquire", ...lease, leaseMs: 1, killBudgetMs: 1 },
    );
  };
  toggleLease();

  let nowMs = 0;
  const configurations = [{ configuration: { voters: [{ id: "n1", name: "n1" }], learners: [] } }];
  const raft = { self: "n1", role: "Leader", leader: "n1" as string | null, currentTerm: 1, configurations };
  const notifier = new Notifier({
    groupMember: {
      raft,
      get state() {
        return log.state;
      },
    },
    config: { dataDir, name: "n1" },
    identity: { clusterId: "c", epoch: 1 },
    requests: { execute: async ({ command }: Envelope) => log.accept(command) },
    log: { ...console, warn: () => undefined },
    clock: () => nowMs,
    wallClock: () => 0,
    surveyTroubles: () => troublesIn(log.state),
    dialNode: () => ({ cluster: { nodeStatus: async () => ({ certificates: [] }) }, close: () => undefined }),
  } as unknown as NotifierParts);
  return {
    refusals,
    raft,
    toggleLease,
    /** Lets time pass in steps, and returns the mails that have arrived. */
    async pass(steps: number, stepMs = 40_000): Promise<readonly string[]> {
      for (let step = 0; step < steps; step++) {
        nowMs += stepMs;
        notifier.maintain();
        await Promise.all(deliveries.splice(0));
        await new Promise(setImmediate);
      }
      return inbox.splice(0);
    },
    target() {
      const { sentIndex, failure = null } = log.state.targets.get("ops")!;
      return { unsent: changesAfter(log.state, sentIndex).length, failure };
    },
  };
}

const refusesBob = (code: number) => expect.stringMatching(new RegExp(`refuses bob@b.test \\(${code} `, "i"));

test("a dead address is named, and the other one gets each change once, also from a new leader", async () => {
  const site = await openSite();
  site.refusals.bob = 550;
  site.toggleLease();
  expect(await site.pass(20)).toEqual(["anna firing"]);
  expect(site.target()).toEqual({ unsent: 0, failure: refusesBob(550) });
  site.raft.currentTerm += 1;
  expect(await site.pass(20)).toEqual([]);
  delete site.refusals.bob;
  site.toggleLease();
  expect(await site.pass(20)).toEqual(["anna resolved", "bob resolved"]);
  expect(site.target()).toEqual({ unsent: 0, failure: null });
});

test("a recipient that is refused for a while gets its changes later, and the other one no copy", async () => {
  const site = await openSite();
  site.refusals.bob = 450;
  site.toggleLease();
  expect(await site.pass(6)).toEqual(["anna firing"]);
  site.toggleLease();
  expect(await site.pass(6)).toEqual(["anna resolved"]);
  expect(site.target()).toEqual({ unsent: 2, failure: refusesBob(450) });
  delete site.refusals.bob;
  expect(await site.pass(20)).toEqual(["bob firing resolved"]);
  expect(site.target()).toEqual({ unsent: 0, failure: null });
});

test("a temporary refusal is given up after a day", async () => {
  const site = await openSite();
  site.refusals.bob = 450;
  site.toggleLease();
  expect(await site.pass(8, 6 * 3_600_000)).toEqual(["anna firing"]);
  expect(site.target()).toEqual({ unsent: 0, failure: refusesBob(450) });
});

test.for([
  ["all recipients", { anna: 554, bob: 554 }],
  ["one recipient and the data", { bob: 550, data: 554 }],
] as const)("a change that nobody has got is kept: the server refuses %s", async ([, refusals]) => {
  const site = await openSite();
  Object.assign(site.refusals, refusals);
  site.toggleLease();
  expect(await site.pass(6)).toEqual([]);
  expect(site.target()).toEqual({ unsent: 1, failure: expect.stringContaining("554") });
  Object.assign(site.refusals, { anna: undefined, bob: undefined, data: undefined });
  expect(await site.pass(20)).toEqual(["anna firing", "bob firing"]);
});

test.for([
  [550, []],
  [450, ["bob firing"]],
] as const)(
  "a voter without a leader tells the other recipient once if one is refused with %i",
  async ([code, late]) => {
    const site = await openSite();
    site.refusals.bob = code;
    Object.assign(site.raft, { role: "Follower", leader: null });
    expect(await site.pass(6)).toEqual(["anna firing"]);
    delete site.refusals.bob;
    expect(await site.pass(20)).toEqual(late);
    site.raft.leader = "n2";
    expect(await site.pass(20)).toEqual(["anna resolved", "bob resolved"]);
  },
);
