/** The notifier of a leader with the real delivery, and a webhook on loopback. Only its clock is virtual (row X7). */

import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { expect, onTestFinished, test, vi } from "vitest";
import type { Command, Envelope } from "../../../src/core/state-machine/model/commands.ts";
import { newestLevel, notifyLevel } from "../../../src/core/state-machine/model/level.ts";
import { getVm, replicaOf } from "../../../src/core/state-machine/state/query.ts";
import { Notifier, type NotifierParts } from "../../../src/daemon/notifier.ts";
import { type Delivery, deliver } from "../../../src/monitoring/notify/delivery.ts";
import type { Message } from "../../../src/monitoring/notify/message.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../core/state-machine/state-log.ts";
import { troublesIn } from "../core/worker/duties/trouble-survey.ts";

// `test/system/monitoring/notifications.test.ts` has the process around it.
vi.mock("../../../src/daemon/host/notify-process.ts", () => ({
  deliverBy: (_command: unknown, delivery: Delivery) => track(deliver(delivery)),
}));

const deliveries: Promise<unknown>[] = [];
const track = <T>(delivery: Promise<T>): Promise<T> => (deliveries.push(delivery), delivery);
const dayMs = 86_400_000;

class Site {
  log: StateLog;
  readonly dataDir = mkdtempSync(join(tmpdir(), "blixard-notifier-"));
  readonly raft = {
    self: "n1",
    role: "Leader",
    leader: "n1" as string | null,
    currentTerm: 1,
    configurations: [{ configuration: { voters: [{ id: "n1", name: "n1" }], learners: [] } }],
  };
  /** What the workers report about each guest. */
  guest: { blocked?: string; diskStall?: string } = {};
  /** What the webhook answers. */
  status = 200;
  rowWrites = 0;
  readonly messages: Message[] = [];
  /** Days until the certificates of n1 end, by kind. */
  days: Record<string, number> = { node: 300, authority: 300 };
  /** Whether the leader dies between a delivery and the entry that confirms it. */
  losesResults = false;
  #nowMs = 0;
  #notifier = this.#newNotifier();

  constructor(level: number) {
    this.log = StateLog.started(level);
  }

  static async open(level = notifyLevel): Promise<Site> {
    const site = new Site(level);
    onTestFinished(() => rmSync(site.dataDir, { recursive: true }));
    const receiver = createServer(async (request, response) => {
      site.messages.push((await json(request)) as Message);
      response.writeHead(site.status).end();
    });
    await once(receiver.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => receiver.close().closeAllConnections());
    const webhook = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;
    for (const node of ["n1", "n2"])
      site.log.accept(worker(node, { drivers: ["qemu", "process"], cpus: 64, memoryMib: 65_536 }));
    site.log.accept({ kind: "notify-set", name: name("ops"), settings: { webhook, everyMs: 60_000 } });
    site.toggleLease("n1");
    return site;
  }

  /** The next leader has nothing but the replicated state. */
  elect(): void {
    [this.log, this.#notifier, this.losesResults] = [StateLog.restarted(this.log), this.#newNotifier(), false];
  }

  toggleLease(node: string): void {
    const { epoch = 0, held = false } = this.log.state.leases.get(node) ?? {};
    const terms = { leaseMs: 1, killBudgetMs: 1 };
    this.log.accept(held ? { kind: "lease-expire", node, epoch } : { kind: "lease-acquire", node, epoch, ...terms });
  }

  setLeader(leader: string | null): void {
    Object.assign(this.raft, { leader, role: leader === "n1" ? "Leader" : "Follower" });
  }

  /** Returns the state and the id of each notice since the last call. */
  taken(): readonly string[] {
    return this.messages
      .splice(0)
      .flatMap(({ notices }) => notices.map(({ state, kind, id }) => `${state} ${kind} ${id}`));
  }

  reassign(vm: string): void {
    this.log.accept({ kind: "vm-reassign", name: name(vm), uuid: uuidFor(vm), from: "n1", generation: 1 });
  }

  async pass(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) {
      this.#nowMs += 1_000;
      this.#notifier.maintain();
      await Promise.all(deliveries.splice(0));
      await new Promise(setImmediate);
    }
  }

  #newNotifier(): Notifier {
    const state = () => this.log.state;
    const execute = async ({ command }: Envelope) => {
      if (command.kind !== "notify-result" || !this.losesResults) this.log.accept(command);
    };
    const nodeStatus = async () => ({
      certificates: Object.entries(this.days).map(([kind, days]) => ({ kind, expiresMs: days * dayMs })),
    });
    return new Notifier({
      groupMember: {
        raft: this.raft,
        get state() {
          return state();
        },
      },
      config: { dataDir: this.dataDir, name: "n1" },
      loop: { writeRowsNow: () => (this.rowWrites += 1) },
      identity: { clusterId: "c", epoch: 1 },
      requests: { execute },
      log: { ...console, warn: () => undefined },
      clock: () => this.#nowMs,
      wallClock: () => 0,
      surveyTroubles: () => troublesIn(state(), this.guest),
      dialNode: () => ({ cluster: { nodeStatus }, close: () => undefined }),
    } as unknown as NotifierParts);
  }
}

const db = { name: name("db"), uuid: uuidFor("db"), node: "n1" };

function backUp({ log }: Site, outcome: object): void {
  log.timeMs += dayMs;
  log.accept({ kind: "backup-advance" });
  const [row = ""] = log.state.backups.keys();
  log.accept({ kind: "backup-report", row, turn: log.state.backups.get(row)!.turn!.index, ...outcome });
}

type Change = (site: Site) => void;
const certificate = (kind: string): [Change, Change] => [
  (site) => (site.days[kind] = 13),
  (site) => (site.days[kind] = 90),
];

/** The headline of each incident, with what begins it and what ends it. */
const incidents: Readonly<Record<string, [Change, Change]>> = {
  "worker n1 has failed": [(site) => site.toggleLease("n1"), (site) => site.toggleLease("n1")],
  "db fails over": [
    (site) => (site.log.accept(create("db", { node: "n1" })), site.toggleLease("n1"), site.reassign("db")),
    ({ log }) => log.accept({ ...report("db", "running", getVm(log.state, "db")!.generation), node: "n2" } as Command),
  ],
  "VM db has no replica that could take over": [
    ({ log }) => {
      log.accept(create("db", { node: "n1", diskMib: 100, driver: "qemu", replicas: 2 }));
      log.accept({ kind: "volume-made", ...db, made: true });
      log.accept(report("db", "running", 1));
    },
    ({ log }) => log.accept({ kind: "volume-in-sync", ...db, since: replicaOf(log.state, db.uuid)!.sinceIndex }),
  ],
  "the backup of db has failed": [
    (site) => {
      const settings = { all: true, cluster: false, minutes: [120], zone: "UTC", to: "/mnt/b", local: false, keep: {} };
      site.log.accept(create("db", { node: "n1", diskMib: 1 }));
      site.log.accept({ kind: "backup-schedule", name: name("nightly"), id: "id", settings });
      site.log.accept({ kind: "backup-run", name: name("nightly") });
      backUp(site, { failure: "no room" });
    },
    (site) => backUp(site, { good: { file: "f", takenMs: 1, bytes: 1 } }),
  ],
  "the trace of n1 violates the specification": [
    ({ log }) => log.accept({ kind: "trace-violation", node: "n1", seq: 7, law: "OneLeaderPerTerm", detail: "" }),
    ({ log }) => log.accept({ kind: "trace-acknowledge", by: "anna", text: "known" }),
  ],
  "the certificate of n1 expires soon": certificate("node"),
  "the certificate authority expires soon": certificate("authority"),
  "the certificate of the console on n1 expires soon": certificate("console"),
};

const health = { probe: { kind: "process" }, intervalMs: 1_000, timeoutMs: 1_000, threshold: 1 } as const;
const run = ({ log }: Site) => (
  log.accept(create("db", { node: "n1", health })),
  log.accept(report("db", "running", 1))
);
const check = ({ log }: Site, found: "healthy" | "unhealthy") =>
  log.accept({ kind: "health-report", ...db, generation: 1, health: found, detail: "no answer" });

const vmIncidents: Readonly<Record<string, [Change, Change]>> = {
  "db has crashed, or cannot start (it ended by itself)": [
    (site) => (run(site), site.log.accept(report("db", "failed", 1, { failure: "it ended by itself" }))),
    ({ log }) => (log.accept({ kind: "vm-start", name: db.name }), log.accept(report("db", "running", 2))),
  ],
  "db is unhealthy (no answer)": [(site) => (run(site), check(site, "unhealthy")), (site) => check(site, "healthy")],
  "VM db waits for its disk (on n1, its requests hang)": [
    (site) => (run(site), (site.guest = { diskStall: "its requests hang" })),
    (site) => (site.guest = {}),
  ],
  "VM db waits for its disk (on n1, it is full)": [
    (site) => (run(site), (site.guest = { blocked: "it is full" })),
    (site) => (site.guest = {}),
  ],
};

test.each(Object.entries(vmIncidents))("%s: is no incident at a frozen level", async (_, [begin]) => {
  const site = await Site.open();
  begin(site);
  await site.pass(70);
  expect(site.log.state.incidents.size).toBe(0);
});

test.each(Object.entries({ ...incidents, ...vmIncidents }))(
  "%s: is repeated by the next leader, and ends with its id",
  async (headline, [begin, end]) => {
    const site = await Site.open(headline in vmIncidents ? newestLevel : notifyLevel);
    const taken = () => site.messages.splice(0).flatMap(({ notices }) => notices);
    site.losesResults = true;
    begin(site);
    await site.pass(70);
    const firing = taken().find(({ text }) => text.startsWith(headline));
    expect(firing).toMatchObject({ state: "firing", id: expect.stringMatching(/^1-\d+-\d+$/) });
    const own = () => taken().filter(({ id }) => id === firing?.id);
    site.elect();
    await site.pass(130);
    expect(own()).toEqual([firing]);
    end(site);
    site.elect();
    await site.pass(130);
    expect(own()).toMatchObject([{ state: "resolved", kind: firing?.kind }]);
  },
);

test("a failed worker whose 40 VMs fail over within 20 s is one message", async () => {
  const site = await Site.open();
  const vms = Array.from({ length: 40 }, (_, at) => `vm-${at}`);
  for (const vm of vms) site.log.accept(create(vm, { node: "n1" }));
  site.toggleLease("n1");
  for (const [at, vm] of vms.entries()) {
    site.reassign(vm);
    await site.pass(at % 2);
  }
  await site.pass(300);
  expect(site.messages.map(({ text, notices }) => [text, notices.length])).toEqual([
    ["blixard: worker n1 has failed, and 40 more", 41],
  ]);
});

test("a voter without a leader says so after a minute, once, also through its restart, and then the end", async () => {
  const site = await Site.open();
  const file = join(site.dataDir, "no-leader.json");
  for (const leader of [null, "n2", null]) {
    site.setLeader(leader);
    await site.pass(59);
  }
  expect(site.taken()).toEqual([]);
  await site.pass(2);
  expect(site.messages).toMatchObject([{ text: "blixard: node n1 has had no leader for a minute" }]);
  const [firing = ""] = site.taken();
  await site.pass(600);
  await vi.waitFor(() => expect(readFileSync(file, "utf8")).toContain("ops"));
  site.elect();
  await site.pass(600);
  expect(site.taken()).toEqual([]);
  site.setLeader("n2");
  await site.pass(600);
  expect(site.taken()).toEqual([firing.replace("firing no-leader", "resolved no-leader")]);
  await vi.waitFor(() => expect(existsSync(file)).toBe(false));
  site.setLeader(null);
  await site.pass(70);
  expect(site.taken()).toEqual([expect.stringMatching(/^firing no-leader/)]);
  await vi.waitFor(() => expect(readFileSync(file, "utf8")).toContain("ops"));
});

test("a voter repeats that message less and less often until the target takes it", async () => {
  const site = await Site.open();
  site.status = 503;
  site.setLeader(null);
  await site.pass(125);
  const attempts = site.taken();
  expect([attempts.length, new Set(attempts).size]).toEqual([6, 1]);
  site.status = 200;
  await site.pass(600);
  expect(site.taken()).toEqual([attempts[0]]);
  await vi.waitFor(() => expect(readFileSync(join(site.dataDir, "no-leader.json"), "utf8")).toContain("ops"));
});

test("a learner says nothing without a leader", async () => {
  const site = await Site.open();
  site.raft.self = "n2";
  site.setLeader(null);
  await site.pass(200);
  expect(site.taken()).toEqual([]);
});

test("a voter says nothing from the shutdown of the cluster until its startup, and stores the shutdown", async () => {
  const site = await Site.open(newestLevel);
  site.log.accept({ kind: "cluster-shutdown", machines: [{ node: "n2", name: name("n2"), boot: "b" }] });
  site.setLeader(null);
  await site.pass(200);
  expect(site.rowWrites).toBe(1);
  site.elect();
  await site.pass(200);
  site.log.accept({ kind: "cluster-startup" });
  await site.pass(59);
  expect(site.taken()).toEqual([]);
  await site.pass(2);
  expect(site.taken()).toEqual([expect.stringMatching(/^firing no-leader/)]);
  await vi.waitFor(() => expect(readFileSync(join(site.dataDir, "no-leader.json"), "utf8")).toContain("ops"));
});
