/** Runs every command once in an idle cluster of two nodes. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { newestLevel, workingLevel } from "../../../src/core/state-machine/model/level.ts";
import { registry } from "../../../src/cli/program/registry.ts";
import { readCompressed } from "../../upgrade/golden-log.ts";
import { type Fields, fieldsOf, missingFields } from "../../upgrade/json-fields.ts";
import type { Cluster } from "./cluster.ts";
import { outcomeHere } from "./command-here.ts";
import { freeAddress } from "./free-port.ts";
import { kernelOf } from "./kernel-file.ts";
import { type Json, type Outcome, blixard, expectRefusal, succeeded } from "./program.ts";
import type { TestNode } from "./test-node.ts";
import { examples } from "../../command-rows.ts";

/** Returns the commands in an order in which each can succeed, with the expected properties of their JSON. */
async function successes(cluster: Cluster, directory: string): Promise<readonly (readonly [string, Json])[]> {
  const [n1, n2] = cluster.nodes;
  const { token } = await n1!.json(["cluster", "token", "n3"]);
  const { token: another } = await n1!.json(["cluster", "token", "n4"]);
  const n3 = await cluster.make("n3");
  const n4 = await cluster.make("n4");
  for (const node of [n3, n4]) node.launchOptions = n1!.launchOptions;
  await Promise.all([n3.start(), n4.start()]);
  const userToken = (await n1!.json(["user", "add", "ci", "--role", "viewer"])).token;
  const apiTokenId = (await n1!.json(["user", "token", "ci", "--api"])).id;
  const backup = join(directory, "backup");
  const batch = join(directory, "batch.jsonl");
  writeFileSync(batch, '{"op":"put","key":"/c","value":"1"}\n{"op":"delete","key":"/c"}\n');
  const background = `--addr ${await freeAddress()}`;
  const solo = join(directory, "solo");
  const evidence = join(directory, "evidence.jsonl");
  const made = join(directory, "made");
  writeFileSync(made, "an initrd");
  const kernel = join(directory, "kernel");
  writeFileSync(kernel, kernelOf(Buffer.alloc(1_000)));
  const counter = join(directory, "Counter.tla");
  writeFileSync(
    counter,
    "---- MODULE Counter ----\nEXTENDS Naturals\nVARIABLE n\nInit == n = 0\nNext == n' = (n + 1) % 3\nSmall == n < 3\n====\n",
  );
  writeFileSync(join(directory, "Counter.cfg"), "INIT Init\nNEXT Next\nINVARIANT Small\n");
  return [
    ["completion bash", { shell: "bash", script: expect.stringContaining("complete -F") }],
    [`provider install --directory ${join(directory, "mirror")}`, { source: "blixard.internal/blixard/blixard" }],
    ["cluster token n9", { token: expect.any(String), expiresAt: expect.any(String) }],
    [`cluster join ${n1!.address} --learner --token ${token} --addr ${n3.address}`, { nodeId: n3.id }],
    ["cluster promote n3", { nodeId: n3.id }],
    ["cluster wait --formed 3 --leader --caught-up", { peers: expect.any(Array) }],
    ["cluster members", { members: expect.any(Array) }],
    ["cluster health", { health: "healthy", peers: expect.any(Array) }],
    [
      "cluster upgrade",
      {
        level: n1!.launchOptions.program === undefined ? newestLevel : workingLevel,
        complete: true,
        members: expect.any(Array),
      },
    ],
    ["cluster verify", { on: true }],
    ["cluster voters", { wanted: 5, voters: ["n1", "n2", "n3"], learners: [] }],
    ...voterCommands,
    ["cluster shards", { count: 0, shards: [] }],
    ["top", { machines: expect.any(Array), vms: [] }],
    ...maintenanceCommands,
    ["cluster prefer n1", { nodeId: n1!.id }],
    ["cluster prefer --none", { nodeId: null }],
    [`cluster backup ${backup}`, { file: backup, group: "meta" }],
    [
      `cluster restore ${backup} --data-dir ${join(directory, "restored")} --id n9 --address 127.0.0.1:1`,
      { restored: { name: "n9" } },
    ],
    ["cluster status", { clusterId: expect.any(String), group: { group: "meta" } }],
    ["raft status", { groups: [{ group: "meta" }] }],
    ["node identity", { nodeId: n1!.id }],
    ["node status", { name: "n1", pid: n1!.pid, groups: [{ group: "meta" }] }],
    ["node list", { nodes: expect.any(Array) }],
    ["worker register", { worker: { name: "n1" } }],
    ["worker list", { workers: [{ name: "n1" }] }],
    ["worker status n1", { name: "n1", reservations: [] }],
    ["reservation list", { reservations: [] }],
    ["kv put /a 1", { version: 1 }],
    ["kv get /a", { value: "1" }],
    ["kv cas /a 2 --if-version 1", { version: 2 }],
    ["kv put-if-absent /b 1", { version: 1 }],
    ["kv ls /", { items: [{ key: "/a" }, { key: "/b" }] }],
    ["kv limit 1GiB", { keys: 2, limitBytes: 2 ** 30 }],
    ["kv delete /b", { key: "/b" }],
    [`kv batch ${batch}`, { written: true }],
    ["kv watch / --since 1", [{ changes: [{ key: "/a" }] }, {}, {}, {}, { progress: true }]],
    ["events --kind worker", [{ events: [{ what: "registered", subject: "n1" }] }, { progress: true }]],
    [`image import ${kernel} ${made} --name made`, { name: "made", digest: expect.any(String) }],
    ["image list --filter origin=imported", { images: [{ name: "made", holders: [{ name: "n1" }] }] }],
    ["image inspect made", { name: "made", manifest: { kernel: { bytes: expect.any(Number) } } }],
    ["image pull made", { nodeId: n1!.id }],
    ["image remove made", { changed: true }],
    ["vm create web --driver process --wait", { vm: { observed: "running" } }],
    ["worker status n1 --consistent", { vms: 1, reservations: [{ vm: "web", state: "confirmed" }] }],
    ["vm logs web --tail 1", expect.anything()],
    ...examples.map(({ line, json }) => [line, json] as const),
    ["export", { vms: { web: { driver: "process", memory: "128MiB" } }, services: {} }],
    ["export --all", { projects: {}, networks: {}, vms: { web: { driver: "process" } }, schedules: {} }],
    ["vm exec web -- echo said", { code: 0, stdout: "said\n", stderr: "" }],
    ...diskCommands(directory),
    ["vm pause web --wait", { vm: { observed: "paused" } }],
    ["vm resume web --wait", { vm: { observed: "running" } }],
    ["vm restart web --wait", { vm: { observed: "running" } }],
    ["vm wait web --for running", { vm: { observed: "running" } }],
    [`worker register --addr ${n2!.address}`, { worker: { name: "n2" } }],
    ["service start web --node n1 --wait -- tail -f /etc/passwd", { service: { name: "web", state: "running" } }],
    [
      "service list --columns name,pid --filter state=running",
      { services: [{ name: "web", run: { argv: ["tail", "-f", "/etc/passwd"] } }] },
    ],
    ["service status web", { state: "running", observed: "running", desired: "running" }],
    ["service logs web", expect.anything()],
    ["service restart web --force --wait", { service: { state: "running" } }],
    ["service migrate web --to n2 --wait", { service: { ownerId: n2!.id, state: "running" } }],
    ["service stop web --force --wait", { service: { state: "stopped", desired: "stopped" } }],
    ["service remove web --wait", { name: "web", service: null }],
    ["task submit --name sum --wait -- echo said", { task: { name: "sum", state: "completed", output: "said\n" } }],
    [
      "task list --state completed --columns all --filter name=sum",
      { tasks: [{ name: "sum", attempt: 1, attemptsAllowed: 3 }] },
    ],
    ["task status sum", { state: "completed", exit: { how: "exited", code: 0, signal: null } }],
    ["task wait sum", { task: { state: "completed" } }],
    ["task logs sum", expect.anything()],
    ["task submit --name long -- sleep 1000", { task: { name: "long" } }],
    ["task cancel long --force --wait", { task: { state: "cancelled" } }],
    ["task remove long --wait", { name: "long", task: null }],
    ["vm migrate web --to n2 --wait", { vm: { ownerId: n2!.id } }],
    ["worker drain n2 --monitor", { worker: { admin: "drained" } }],
    ["cluster balance", { moves: [], moved: 0 }],
    ["worker undrain n2", { worker: { admin: "active" } }],
    ["worker remove n2", { worker: null }],
    ["vm kill web --wait", { vm: { observed: "stopped" } }],
    ["vm start web --wait", { vm: { observed: "running" } }],
    ["vm stop web --wait", { vm: { observed: "stopped" } }],
    ["vm start web --wait", { vm: { observed: "running" } }],
    ["vm delete web --wait", { name: "web" }],
    [`cluster transfer ${n2!.name}`, { leaderId: n2!.id }],
    [`cluster join ${n1!.address} --learner --token ${another} --addr ${n4.address}`, { nodeId: n4.id }],
    ["cluster replace n3 --with n4", { leaving: ["n3"], entering: ["n4"] }],
    ["cluster secure", { without: [] }],
    ["user add anna --role viewer", { name: "anna", token: expect.any(String), expiresAt: expect.any(String) }],
    ["user token anna", { name: "anna", token: expect.any(String) }],
    ["cluster web", { isOn: false, port: 8443, servers: [] }],
    ["user tokens", { tokens: [{ name: "ci", id: apiTokenId, role: "viewer" }] }],
    [`user revoke ci ${apiTokenId}`, { name: "ci", id: apiTokenId }],
    ["user set anna --role operator", { name: "anna", role: "operator", changed: true }],
    ["user list --filter name=anna", { users: [{ name: "anna", role: "operator", keys: [], invited: true }] }],
    ["notify add ops --webhook http://127.0.0.1:1/", { name: "ops", changed: true }],
    ["notify list", { targets: [{ name: "ops", kind: "webhook" }], incidents: [] }],
    ["notify remove ops", { name: "ops" }],
    ["project create shop --cpus 4", { name: "shop", limits: { cpus: 4, vms: null } }],
    ["project set shop --cpus none --memory 1GiB", { changed: true, limits: { cpus: null, memoryMib: 1024 } }],
    ["project list", { projects: [{ name: "shop", used: { vms: 0 } }] }],
    ["project delete shop", { name: "shop", changed: true }],
    [`pool add fast ${directory} --size 1GiB`, { name: "fast", worker: "n1", sizeMib: 1024 }],
    ["pool list", { pools: [{ name: "default" }, { name: "fast", state: "available" }] }],
    ["pool remove fast", { name: "fast", worker: "n1" }],
    ["network create lan", { name: "lan", range: "10.100.0.0/16", encrypted: false, vms: 0 }],
    ["network list", { networks: [{ name: "lan", addresses: 32_766 }] }],
    ["network status lan", { name: "lan", isHealthy: true, workers: [] }],
    ["network delete lan", { name: "lan" }],
    ["user reset-factor anna", { name: "anna", changed: false }],
    ["user remove anna", { name: "anna" }],
    [`login ${n1!.address} --token ${userToken} --context here`, { context: "here", user: "ci", role: "viewer" }],
    ["context list", { contexts: [{ name: "here", user: "ci" }] }],
    ["context remove here", { name: "here" }],
    ["cluster rotate-ca", { finished: false }],
    ["cluster rotate-ca --finish", { finished: true }],
    ["cluster remove n4", { nodeId: n4.id }],
    [`trace show ${n1!.traces} --limit 1`, { event: expect.any(String) }],
    [`node start --id solo --data-dir ${solo} --listen ${background.slice(7)} --daemon`, { name: "solo" }],
    [`cluster init ${background}`, { clusterId: expect.any(String) }],
    [`init --no-qemu --no-web --data-dir ${solo}`, { name: "solo", worker: { name: "solo" }, changed: true }],
    [`node stop ${background}`, { stopped: true }],
    [`cluster readdress solo=127.0.0.1:1 --data-dir ${solo}`, { changed: [{ name: "solo", address: "127.0.0.1:1" }] }],
    [`verify ${join(solo, "traces")}`, { ok: true, kind: "accepted" }],
    ["trace checkpoint", { checkpoints: [] }],
    [`trace export --audit ${evidence} ${join(solo, "traces")}`, expect.anything()],
    [`trace check-export ${evidence}`, expect.anything()],
    [`model ${counter} --workers 1`, expect.anything()],
    ["simulate --seed 2 --nodes 3 --seconds 2", expect.anything()],
    ...(n2!.launchOptions.program === undefined ? [] : [leadBeforeLeaving(n2!)]),
    [`cluster leave --addr ${n2!.address}`, { nodeId: n2!.id }],
  ];
}

/**
 * A follower of a former release may stop without an answer to `cluster leave`, if the leader closes their connection
 * before it replies. A leader does not need that connection.
 */
function leadBeforeLeaving({ name, id }: TestNode): readonly [string, Json] {
  return [`cluster transfer ${name}`, { leaderId: id }];
}

function clusterFile(directory: string): string {
  const file = join(directory, "cluster.yaml");
  const web = "{driver: process, memory: 256, label: [app=web, tier=front]}";
  writeFileSync(file, `vms:\n  web: ${web}\n  declared: {driver: process, start: no}\n`);
  return file;
}

const voterCommands: readonly (readonly [string, Json])[] = [
  ["node config", { file: null, settings: expect.any(Array) }],
  ["node reload", { file: null, changes: [], certificatesChanged: false }],
  ["cluster voters 3 --hold", { wanted: 3, held: true }],
  ["cluster verify --off", { on: false, changed: true }],
  ["cluster voters 5", { wanted: 5, held: false }],
];

const diskCommands = (directory: string): readonly (readonly [string, Json])[] => [
  ["volume list", { volumes: [] }],
  ["volume acknowledge web", { damages: [] }],
  ["snapshot list web", { nodeName: "n1", snapshots: [] }],
  [`vm backup web ${join(directory, "web.vmbackup")}`, { vm: "web", diskBytes: 0, base: null }],
  [`vm restore ${join(directory, "web.vmbackup")} --name restored`, { vm: { name: "restored", desired: "stopped" } }],
  ["vm set web --memory 256 --label app=web", { memoryMib: 256, labels: ["app=web"], nextStart: ["memory"] }],
  [
    `apply ${clusterFile(directory)} --dry-run`,
    { applied: false, changes: [{ action: "change" }, { action: "create" }] },
  ],
  [`apply ${clusterFile(directory)}`, { applied: true, changes: [{ name: "web" }, { name: "declared" }] }],
  [`apply ${clusterFile(directory)}`, { applied: false, changes: [{ action: "none" }, { action: "none" }] }],
  [`backup schedule daily --vms web --at 02:00 --to ${directory} --local --keep 7d`, { name: "daily", keep: "7d" }],
  ["backup run daily --wait", { backups: [{ vm: "web", state: "done" }] }],
  ["backup list", { schedules: [{ name: "daily" }], backups: [{ vm: "web", problem: null }] }],
  ["backup test", { vm: "web" }],
  ["backup files web", { volumes: [] }],
  ["backup prune daily", { files: [], bytes: 0 }],
  ["backup remove daily", { name: "daily" }],
  ["vm rename restored renamed", { name: "restored", vm: { name: "renamed", desired: "stopped" } }],
  ["vm clone web cloned", { vm: { name: "cloned", desired: "stopped" } }],
  [`vm export web ${join(directory, "web.vm")}`, { vm: "web", file: join(directory, "web.vm") }],
  [`vm import ${join(directory, "web.vm")} --name imported`, { vm: { name: "imported", desired: "stopped" } }],
];

const snapshotChanges = ["create", "restore", "delete"].map((verb) => `snapshot ${verb} nothing s`);

const maintenanceCommands = [
  ["cluster failover", { afterMs: null }],
  ["cluster guest-access", { allowed: [] }],
  ["cluster maintain --status", { state: "none" }],
  ["cluster validate", { checks: expect.any(Array) }],
  ["cluster shutdown --yes", { phase: "stopped", count: 0 }],
  ["cluster startup", { phase: "running", warnings: [] }],
] as const;

/** Returns commands that must fail afterwards, with exit status and code. */
function refusals(directory: string): readonly (readonly [string, number, string])[] {
  return [
    ...[
      "volume forget web n1",
      "volume import web n1",
      "volume create nothing data --size 1",
      ...["attach", "detach", "delete"].map((verb) => `volume ${verb} nothing data`),
      "vm vnc nothing",
      "pool confirm nothing",
      "notify test nothing",
      "vm resize nothing --disk 20",
      ...snapshotChanges,
    ].map((command) => [command, 3, "NOT_FOUND"] as const),
    // The first command needs a terminal, the second a lost quorum. Neither exists here.
    ["vm console web", 2, "INVALID_ARGUMENT"],
    [`cluster recover --data-dir ${join(directory, "solo")} --yes`, 6, "WRONG_STATE"],
    // A new cluster is at a level that older versions do not support.
    [`node end-vms --data-dir ${join(directory, "nowhere")}`, 3, "NOT_FOUND"],
    [`node unfence --data-dir ${join(directory, "solo")}`, 6, "WRONG_STATE"],
    ["kv get /nothing --consistent", 3, "NOT_FOUND"],
    ["kv cas /a 3 --if-version 9", 6, "CONFLICT"],
    ["vm status nothing", 3, "NOT_FOUND"],
    ["vm ssh nothing", 3, "NOT_FOUND"],
    ["join no-token", 2, "INVALID_ARGUMENT"],
  ];
}

/** The fields of the JSON output by command id. */
export type Answers = Readonly<Record<string, Fields>>;

/**
 * The answers of 0.6.0. `npm run upgrades` compares them with the current ones, and writes the file if it
 * is missing.
 */
export const formerAnswersFile = new URL("../../upgrade/7072aec3-answers.json.br", import.meta.url);

/** Returns the fields of 0.6.0 that `answers` lacks or has with another type. */
export function missingAnswers(answers: Answers): readonly string[] {
  const former = JSON.parse(readCompressed(formerAnswersFile)) as Answers;
  return differences(former, answers);
}

/** A guest has a reason for a kill only while it starts, and samples only after some seconds. */
const momentary = [".killReason", ".vm.killReason", ".points[]"];

/** Compares only the commands in `answers`, and momentary fields only if they are there. */
export function differences(former: Answers, answers: Answers): readonly string[] {
  return Object.entries(answers).flatMap(([id, fields]) => {
    const absent = momentary.filter((path) => fields[path] === undefined);
    return missingFields(former[id] ?? {}, fields)
      .filter((text) => !absent.some((path) => text.startsWith(path)))
      .map((text) => `${id}: ${text}`);
  });
}

/** Exit status of a command that was run during an election, which may happen on a busy machine. It had no effect. */
const noLeader = 4;

export interface EveryCommandOptions {
  /** Directory for files that the commands need. */
  readonly directory: string;
  /** Directory of the program that runs the commands, by default of the one under test. */
  readonly program?: string | undefined;
  /** Commands to skip. */
  readonly without?: readonly string[];
  /** Whether commands of the program under test run in this process, if that is possible. */
  readonly here?: boolean;
}

/** Runs every command with --json and checks its output. Returns the fields of the output by command. */
export async function runEveryCommand(cluster: Cluster, options: EveryCommandOptions): Promise<Answers> {
  const { directory, program, without = [], here = false } = options;
  const answers = new Map<string, Json[]>();
  const give = async (command: string): Promise<Outcome> => {
    const words = command.split(" ");
    const verb = wordsOfVerb(words);
    const { address } = cluster.node("n1");
    const environment = { BLIXARD_ADDR: address, XDG_CONFIG_HOME: join(directory, "config") };
    // The words after `--` are the command for the guest.
    const args = [...words.slice(0, verb), "--json", ...words.slice(verb)];
    const outcome =
      (here ? await outcomeHere(args, address) : null) ??
      (await blixard(args, { directory, environment, ...(program === undefined ? {} : { program }) }));
    // Commands that follow a stream print one object per line. For an empty log there is none.
    const json =
      outcome.json ??
      outcome.stdout
        .split("\n")
        .filter((line) => line !== "")
        .map((line) => JSON.parse(line) as Json);
    const id = words.slice(0, verb).join(":");
    if (outcome.status !== noLeader) answers.set(id, [...(answers.get(id) ?? []), json]);
    return { ...outcome, json };
  };
  const isGiven = ([command]: readonly [string, ...unknown[]]): boolean =>
    !without.includes(
      command
        .split(" ")
        .slice(0, wordsOfVerb(command.split(" ")))
        .join(":"),
    );
  for (const [command, expected] of (await successes(cluster, directory)).filter(isGiven)) {
    let outcome = await give(command);
    while (outcome.status === noLeader) {
      await cluster.leader();
      outcome = await give(command);
    }
    // The cluster has no worker yet.
    const isIncomplete = command === "cluster validate";
    if (isIncomplete) expect(outcome).toMatchObject({ status: 5, json: { ok: false, outcome: "incomplete" } });
    const { json, stdout } = isIncomplete ? outcome : succeeded(outcome);
    expect(json, `${command}\n${stdout}`).toMatchObject(expected);
  }
  for (const [command, exit, code] of refusals(directory).filter(isGiven))
    expectRefusal(await give(command), exit, code);
  return Object.fromEntries([...answers].map(([id, values]) => [id, fieldsOf(values)]));
}

/** `vm list` has two words, `verify` has one. */
function wordsOfVerb(words: readonly string[]): number {
  return Object.hasOwn(registry, words.slice(0, 2).join(":")) ? 2 : 1;
}
