/** The commands, the advice and the kills of the search for lost data. Any command may be refused. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { quotedCommands } from "../advice-check.ts";
import type { Json } from "../system/support/program.ts";
import type { TestNode } from "../system/support/test-node.ts";
import { pass } from "./chaos-node.ts";
import type { CommandName, Role } from "./damage-plan.ts";
import { type DamageSite, poolName } from "./damage-site.ts";

/** What a command can do with its round. The name of the VM is `db`. */
export interface Desk {
  readonly site: DamageSite;
  /** The last known status of the VM. It chooses the arguments of commands, and never judges. */
  readonly vm: Json;
  /** The output of the last command that has failed. */
  readonly lastError: string;
  worker(role: Role): TestNode;
  snapshots(): readonly string[];
  /** Gives a command, and returns whether it has succeeded. */
  give(line: string): Promise<boolean>;
  /** Returns the output of a command that changes nothing. */
  read(line: string): Promise<string>;
  /** Waits until the VM has its desired state, or has not changed for a while. */
  settle(): Promise<void>;
  /** Starts what is off, and waits for the workers. */
  revive(): Promise<void>;
  /** Returns whether the worker was shown as failed in time. */
  awaitFailure(node: TestNode): Promise<boolean>;
  /** Returns whether the replica on this worker, whose daemon does not run, was excluded in time. */
  awaitExclusion(node: TestNode): Promise<boolean>;
  leader(): Promise<TestNode>;
  log(text: string): void;
}

type Command = (desk: Desk, choice: number) => Promise<unknown>;

/** Two rounds in which a worker checks its idle files, and a margin. */
const patrolMs = 11_000;

const pick = <T>(list: readonly T[], choice: number): T | undefined => list[choice % list.length];
const backupOf = ({ site }: Desk): string => join(site.adminPath(), "db.vmbackup");
const snapshotOf = (desk: Desk, choice: number): string => pick(desk.snapshots(), choice) ?? "saved";
const roleOf = (choice: number): Role => (choice % 2 === 0 ? "owner" : "replica");

export const commands: Readonly<Record<CommandName, Command>> = {
  "resize root": (desk, choice) => resize(desk, "root", choice),
  "resize data": (desk, choice) => resize(desk, "data", choice),
  "add a disk": (desk, choice) =>
    desk.give(`volume create db ${diskOf(desk, "data") ? `d${choice}` : "data"} --size 2`),
  // The guest has no driver that could release a disk.
  "detach data": (desk) => whileStopped(desk, "volume detach db data"),
  "attach data": (desk) => desk.give("volume attach db data"),
  "delete data": (desk) => whileStopped(desk, "volume detach db data", "volume delete db data --yes"),

  "restore in place": (desk) => whileStopped(desk, `vm restore ${backupOf(desk)} --in-place --yes`),
  "restore a snapshot": (desk, choice) => whileStopped(desk, `snapshot restore db ${snapshotOf(desk, choice)} --yes`),
  "take a snapshot": (desk, choice) => desk.give(`snapshot create db s${choice}`),
  "delete a snapshot": (desk, choice) => desk.give(`snapshot delete db ${snapshotOf(desk, choice)} --yes`),
  "back up": (desk) => desk.give(`vm backup db ${backupOf(desk)} --replace`),
  "restore as a new VM": (desk, choice) => desk.give(`vm restore ${backupOf(desk)} --name restored${choice}`),
  clone: (desk, choice) => desk.give(`vm clone db clone${choice}`),

  async "give up the replica"(desk) {
    const { name } = desk.worker("replica");
    await desk.give("vm set db --replicas 1");
    await desk.give(`volume forget db ${name} --yes`);
  },
  "set one replica": (desk) => desk.give("vm set db --replicas 1"),
  "set two replicas": (desk) => desk.give("vm set db --replicas 2 --failover lease"),
  "forget a copy": (desk) => desk.give(`volume forget db ${desk.worker("replica").name} --yes`),
  acknowledge: (desk) => desk.give("volume acknowledge db"),

  migrate: (desk) => desk.give(`vm migrate db --to ${desk.worker("replica").name}`),
  "migrate live": (desk) => desk.give(`vm migrate db --to ${desk.worker("replica").name} --live`),
  "migrate elsewhere": (desk) => desk.give(`vm migrate db --to ${bystander(desk).name}`),
  "change the pool"(desk, choice) {
    const other = desk.vm.storage === poolName ? "default" : poolName;
    return desk.give(`vm ${choice % 3 === 0 ? "set" : "migrate"} db --storage ${other}`);
  },
  async drain(desk, choice) {
    const { name } = desk.worker(roleOf(choice));
    if (await desk.give(`worker drain ${name}`)) await desk.settle();
    await desk.give(`worker undrain ${name}`);
  },
  async "remove a pool"(desk, choice) {
    const node = desk.worker(roleOf(choice));
    if (!(await desk.give(`pool remove ${poolName} --node ${node.name}`))) return;
    desk.site.isReusable = false;
    await desk.give(`pool add ${poolName} ${desk.site.poolOf(node)} --node ${node.name}`);
  },

  start: (desk) => desk.give("vm start db"),
  stop: (desk) => desk.give("vm stop db"),
  "force off": (desk) => desk.give("vm kill db"),
  restart: (desk, choice) => desk.give(`vm restart db${choice % 2 === 0 ? " --force" : ""}`),
  "accept data loss": (desk) => desk.give("vm start db --accept-data-loss"),

  "fail over": failOver,
  "declare dead": declareDead,
  "reboot a machine": (desk, choice) => desk.site.turnOff(desk.worker(roleOf(choice))),
  "kill a daemon": (desk, choice) => desk.site.killDaemon(desk.worker(roleOf(choice))),
  "kill the guest": async (desk) => desk.site.killGuests(),
  "join anew": (desk, choice) => joinAnew(desk, desk.worker(roleOf(choice))),

  "stop a daemon": (desk, choice) => desk.site.killDaemon(desk.worker(roleOf(choice)), "SIGTERM"),
  "end the VMs": async (desk, choice) => desk.log(await desk.site.endVms(desk.worker("owner"), choice % 3 === 0)),
  async "exclude the replica"(desk, choice) {
    const node = desk.worker("replica");
    await (choice % 2 === 0 ? desk.site.killDaemon(node, "SIGTERM") : desk.site.turnOff(node));
    await desk.awaitExclusion(node);
  },
  "cut the power": ({ site }) => Promise.all(site.nodes.map((node) => site.turnOff(node))),
  async "drain, and lose a machine"(desk, choice) {
    const { name } = desk.worker(choice % 4 === 0 ? "owner" : "replica");
    const victim = [desk.worker("owner"), desk.worker("replica"), bystander(desk)][choice % 3] ?? bystander(desk);
    await desk.give(`worker drain ${name}`);
    await pass(choice * 2);
    await desk.site.turnOff(victim);
    if (await desk.awaitFailure(victim)) await desk.settle();
    await desk.revive();
    await desk.give(`worker undrain ${name}`);
  },

  "follow advice": followAdvice,
  wait: ({ site }) => pass(patrolMs + site.pace * 500),
};

/** The admin saves files, takes a snapshot and makes a backup at the same time. */
export async function takeBackups(desk: Desk): Promise<void> {
  await desk.give("snapshot create db saved");
  await commands["back up"](desk, 0);
}

function diskOf({ vm }: Desk, name: string): { readonly diskMib: number } | undefined {
  const disks: readonly Json[] = vm.disks ?? [{ name: "root", diskMib: vm.diskMib }];
  return disks.find((disk) => disk.name === name);
}

function resize(desk: Desk, name: string, choice: number): Promise<boolean> {
  const sizeMib = (diskOf(desk, name)?.diskMib ?? 2) + 1 + (choice % 4);
  return desk.give(`vm resize db --volume ${name} --disk ${sizeMib}`);
}

async function whileStopped(desk: Desk, ...lines: readonly string[]): Promise<void> {
  if (desk.vm.desired !== "stopped" && (await desk.give("vm stop db"))) await desk.settle();
  for (const line of lines) await desk.give(line);
}

function bystander(desk: Desk): TestNode {
  const involved = [desk.worker("owner"), desk.worker("replica")];
  return desk.site.nodes.find((node) => !involved.includes(node)) ?? desk.worker("replica");
}

/** The machine of the VM is off until the VM has had its chance to start elsewhere. */
async function failOver(desk: Desk, choice: number): Promise<void> {
  const owner = desk.worker("owner");
  await desk.site.turnOff(owner);
  if (desk.vm.secondCopy !== undefined && (await desk.awaitFailure(owner))) await startElsewhere(desk, choice);
}

async function declareDead(desk: Desk, choice: number): Promise<void> {
  const owner = desk.worker("owner");
  await desk.site.turnOff(owner);
  if (!(await desk.awaitFailure(owner))) return;
  desk.site.isReusable = false;
  await desk.give(`worker drain ${owner.name} --dead --assert off --confirm ${owner.name}`);
  await startElsewhere(desk, choice);
  await desk.revive();
  await desk.give(`worker undrain ${owner.name}`);
}

async function startElsewhere(desk: Desk, choice: number): Promise<void> {
  await desk.give("vm start db");
  await desk.settle();
  if (desk.site.hasGuest || choice % 2 === 0) return;
  await followAdvice(desk, choice >> 1);
  await desk.settle();
}

/** The way back for a node that has retired (docs/reference/stale-nodes.md). */
async function joinAnew(desk: Desk, node: TestNode): Promise<void> {
  await desk.site.turnOff(node);
  if (!(await desk.awaitFailure(node))) return;
  desk.site.isReusable = false;
  if (!(await desk.give(`cluster remove ${node.name} --keep-disks --yes`))) return;
  const seed = await desk.leader();
  await desk.site.turnAllOn();
  try {
    await desk.site.join(node, seed, "--keep-disks");
    await desk.site.register(node);
  } catch (error) {
    desk.log(`${node.name} has not joined: ${(error as Error).message}`);
  }
  // The node has a new id, which a start reports.
  await desk.site.killDaemon(node);
}

/** The advice that the search follows: commands that change the VM, its disks or a pool. */
const changing =
  /^(?:vm (?:start|stop|kill|restart|clone|migrate|restore|resize|set)|snapshot|volume) |^pool add .* --/;
const reading = /^\w+ (?:list|status)\b/;

/** Gives one of the commands that the last error, the status of the VM or the health of the cluster suggest. */
async function followAdvice(desk: Desk, choice: number): Promise<void> {
  const isAdvised = (line: string): boolean => changing.test(line) && !reading.test(line);
  const advice = async (): Promise<readonly string[]> => {
    const texts = [desk.lastError, await desk.read("vm status db"), await desk.read("cluster health")];
    const lines = texts.flatMap((text) => quotedCommands(text.replaceAll(/\s+/g, " "))).filter(isAdvised);
    return [...new Set(lines)].flatMap((line) => filledIn(desk, line, choice) ?? []);
  };
  let lines = await advice();
  // Most damage is found by a start.
  if (lines.every((line) => line.startsWith("volume acknowledge")) && (await desk.give("vm start db"))) {
    await desk.settle();
    lines = await advice();
  }
  const line = pick(lines, choice);
  desk.log(`advice: ${lines.join(" | ") || "none"}`);
  if (line === undefined) return;
  if (/^snapshot restore|--in-place/.test(line)) await whileStopped(desk, line);
  else if (line.startsWith("pool")) await addPool(desk, line);
  else await desk.give(line);
}

/** Advice about a pool is meant for the machine that has its path. */
async function addPool(desk: Desk, line: string): Promise<void> {
  const node = desk.site.nodes.find((one) => line.includes(desk.site.poolOf(one)));
  const where = node === undefined || line.includes("--node") ? "" : ` --node ${node.name}`;
  if (await desk.give(`${line}${where}`)) desk.site.isReusable = false;
}

/** Returns null for advice with a placeholder that the search cannot fill, or that is only the name of a command. */
function filledIn(desk: Desk, line: string, choice: number): string | null {
  const values: Readonly<Record<string, string | undefined>> = {
    "NEW-NAME": `advised${choice}`,
    NAME: "db",
    VM: "db",
    SNAPSHOT: snapshotOf(desk, choice),
    FILE: existsSync(backupOf(desk)) ? backupOf(desk) : undefined,
    WORKER: desk.worker("replica").name,
  };
  const words = line.split(" ").map((word) => (/^[A-Z-]+$|…/.test(word) ? values[word] : word));
  const hasArgument = words[2]?.startsWith("-") === false;
  return hasArgument && !words.includes(undefined) ? words.filter((word) => word !== "--wait").join(" ") : null;
}
