/** The sentences of events, on the timeline and on the page of an auditor. */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Command } from "../../../src/core/state-machine/model/commands.ts";
import { newestLevel } from "../../../src/core/state-machine/model/level.ts";
import { eventsAfter } from "../../../src/core/state-machine/state/events.ts";
import { eventOf } from "../../../src/daemon/services/monitoring/event-message.ts";
import { local } from "../../../src/transport/access/caller.ts";
import type { ClusterEvent } from "../../../src/transport/messages.generated.ts";
import { plainText } from "../../../src/web/sentence.ts";
import { eventSentence } from "../../../src/web/timeline/event-rows.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../core/state-machine/state-log.ts";

const sentenceOf = (fields: Partial<ClusterEvent>): string =>
  plainText(eventSentence({ subject: "it", nodeId: "n2", text: "", ...fields } as ClusterEvent, (node) => node));

test.each([
  ["worker", "pool-added", "n2", "pool fast in /fast, 9 MiB", "n2 offers a pool: pool fast in /fast, 9 MiB"],
  ["worker", "pool-unavailable", "n2", "pool fast is missing", "n2 cannot use a pool: pool fast is missing"],
  ["worker", "pool-available", "n2", "pool fast", "n2 can use a pool again: pool fast"],
  ["worker", "removed", "n2", "", "n2 ceases to be a worker"],
  ["member", "moved", "n2", "voter at 192.0.2.1:7100", "n2 gets another address: voter at 192.0.2.1:7100"],
  ["member", "brought-disks", "n2", "", "n2 adopts the disks of a former member"],
  ["cluster", "pool-added", "rbd", "", "The Ceph pool rbd is added"],
  ["cluster", "pool-image-left", "rbd", "", "An image is left in the Ceph pool rbd"],
  ["cluster", "switched-off", "check of traces", "", "The check of traces is switched off"],
  ["cluster", "recovered", "epoch 2", "with n1 alone", "The cluster is recovered, and begins epoch 2: with n1 alone"],
  ["cluster", "wanted", "leader in region eu", "", "The cluster prefers a leader in region eu"],
  ["cluster", "wanted", "64 MiB of keys", "", "The cluster is limited to 64 MiB of keys"],
  ["image", "lost", "debian", "", "n2 loses its copy of the image debian"],
  ["vm", "disk-damaged", "db", "", "db has a damaged disk"],
  ["service", "not-returned", "web", "", "service web does not return to its former worker"],
  ["vm", "from-the-future", "db", "why", "vm db: from the future (why)"],
  ["vm", "constructor", "db", "", "vm db: constructor"],
])("%s %s is a sentence", (kind, what, subject, text, sentence) => {
  expect(sentenceOf({ kind, what, subject, text })).toBe(sentence);
});

test("each word that the state machine gives to an event has a sentence", () => {
  const directory = join(import.meta.dirname, "../../../src/core/state-machine");
  const files = readdirSync(directory, { recursive: true, encoding: "utf8" }).filter((file) => file.endsWith(".ts"));
  const source = files.map((file) => readFileSync(join(directory, file), "utf8")).join("");
  const found = source.matchAll(/(?:\bwhat: |recordVmEvent\(state, \w+, |eventOf\(|describeMember\()"([a-z-]+)"[,)]/g);
  const words = new Set([...found].map(([, what = ""]) => what));
  expect(words.size).toBeGreaterThan(40);
  const kinds = ["vm", "worker", "member", "cluster", "image", "token", "user", "trace"];
  const isKnown = (what: string) => kinds.some((kind) => !sentenceOf({ kind, what }).startsWith(`${kind} it: `));
  // An election has the kind `leader`, with only one sentence.
  expect([...words].filter((what) => !isKnown(what))).toEqual(["elected"]);
});

test("a migration, a resumption and a stop differ", () => {
  const log = StateLog.started(newestLevel);
  for (const command of [worker("n1"), worker("n2"), create("db", { node: "n1" }), report("db", "running", 1)])
    log.accept(command);
  const db = name("db");
  const requests = (command: Command): readonly string[] => {
    log.accept(command);
    const { events } = eventsAfter(log.state, log.index - 1, 9);
    return events.filter(({ what }) => what.endsWith("-asked")).map((event) => sentenceOf(eventOf(event, local)));
  };
  expect(requests({ kind: "vm-migrate", name: db, to: "n2" })).toEqual([
    "db is asked to migrate, and stops on n1 for that",
  ]);
  log.accept(report("db", "stopped", 2, { exit: { how: "host-stop", code: 0, signal: null } }));
  const arrival = requests({ kind: "vm-switch", name: db, uuid: uuidFor("db"), generation: 2 });
  expect(arrival).toEqual(["db is asked to start on n2 after its migration"]);
  log.accept(report("db", "running", 3, { node: "n2" }));
  expect(requests({ kind: "vm-pause", name: db })).toEqual(["db is asked to pause"]);
  expect(requests({ kind: "vm-resume", name: db })).toEqual(["db is asked to resume"]);
  expect(requests({ kind: "vm-stop", name: db, force: false })).toEqual(["db is asked to stop"]);
  expect(requests({ kind: "vm-start", name: db })).toEqual(["db is asked to start"]);
});
