/**
 * Lets guests on QEMU's user network reach other machines, but no service of this one. QEMU itself opens the
 * connections of such a guest, so they would reach everything that a local program reaches. Therefore it runs with a
 * group of its own, and a table of nftables rejects what this group sends to this machine. From level 10 on, a second
 * table does the same for the other nodes (`node-wall.ts`), and both fail closed (`guest-egress.ts`).
 */

import { execFile } from "node:child_process";
import { statSync } from "node:fs";
import { readFile, readdir, readlink, stat } from "node:fs/promises";
import { isIP } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { SerialQueue } from "../../../base/serial-queue.ts";
import { resolversHere } from "../../../base/os/resolv-conf.ts";
import { fallBack, ignore, logUnexpected } from "../../../base/os/expected-errors.ts";

import { hangMs } from "../../../base/time-limits.ts";
import { cephMark, type CephPassage, cephRules, markObstacle, marksCeph } from "./ceph-connections.ts";
import { reachesLoopback } from "./filter-trial.ts";
import type { WallPlan } from "../../../core/state-machine/model/networks/guest-access.ts";
import { deletionOf } from "../../network/filter-rules.ts";
import { KeptTable } from "../../network/kept-table.ts";
import { runTool, ToolError } from "../../network/tools.ts";
import { closeEgress } from "./guest-egress.ts";
import { passedIn, wallPrefix, wallRules, wallTable } from "./node-wall.ts";

/** Group of QEMU. It needs no entry in `/etc/group`. Neither Debian nor systemd gives this number to anybody. */
const guestGroup = 65525;
/** Group of guests that an older version has started. systemd may give it to a service, which the rules would hit. */
const formerGroup = 64999;

/** Clouds publish secrets of the machine at link-local addresses, and at these. */
const metadataServices = {
  // Alibaba Cloud, Azure, Oracle Cloud
  ipv4: ["100.100.100.200", "168.63.129.16", "192.0.0.192"],
  // Amazon EKS, Google Cloud, Oracle Cloud, Scaleway, Linode
  ipv6: ["fd00:ec2::23", "fd20:ce::254", "fd00:c1::a9fe:a9fe", "fd00:42::42", "fd00:a9fe:a9fe::1"],
} as const;

/** `cephObstacle`: why a QEMU that marks its connections to Ceph reaches no server on this machine. */
export type Access = { readonly group: number; readonly cephObstacle: string | null } | { readonly isolated: string };

/** A reload of the machine's firewall may delete all tables. So the table is checked at this interval. */
const checkMs = 5_000;
const table = "inet blixard_guests";

/** Marks the connection of a QEMU to the replica of its volume, which may be on this machine. */
const linkMark = "0x626c7863";

/** Bits of `CapEff` in `/proc/self/status`. Without the last one, the process of another group cannot be examined. */
const capabilities = { CAP_SETGID: 6, CAP_NET_ADMIN: 12, CAP_SYS_PTRACE: 19 } as const;

/** How often a process that has just started is checked for the group of guests. */
const groupPollMs = 20;
const mostNamed = 8;

export interface WallSource {
  /** Tells the daemons of one machine apart. */
  readonly owner: string;
  /** Null: the guests get no wall. */
  readonly plan: () => WallPlan | null;
}

interface Guest {
  readonly group: number;
  /** Absent until its QEMU has the group. */
  readonly process?: { readonly pid: number; readonly user: number; readonly isInCeph: boolean };
  /** Whether `closeEgress` was tried. */
  isClosed?: true;
}

/** All daemons of a network namespace share the table. */
export class UserNetwork {
  /** The VMs that need the table, by their run directories. */
  readonly #users = new Map<string, Guest>();
  readonly #wall: WallSource;
  readonly #wallName: string;
  readonly #wallTable: KeptTable;
  /** By the user of a QEMU; see `passedIn`. */
  #passed: ReadonlyMap<number, readonly string[]> = new Map();
  #hasTidied = false;
  #timer: NodeJS.Timeout | undefined;
  readonly #queue = new SerialQueue();
  /** The rules that were wanted last, and how nftables lists those that are set. */
  #set: { readonly rules: string; readonly listed: string; readonly cephObstacle: string | null } | null = null;

  constructor(wall: WallSource = { owner: "", plan: () => null }) {
    this.#wall = wall;
    this.#wallName = wallTable(wall.owner);
    this.#wallTable = new KeptTable(this.#wallName);
  }

  /** Makes sure that the table exists. Returns the group for QEMU, or why the guest must be isolated. */
  async open(directory: string): Promise<Access> {
    const missing = missingCapabilities(await readText("/proc/self/status"));
    if (missing.length > 0) return { isolated: `the daemon lacks ${missing.join(", ")}` };
    this.#users.set(directory, { group: guestGroup });
    try {
      await this.#queue.run(() => this.#ensure());
      return { group: guestGroup, cephObstacle: this.#set?.cephObstacle ?? null };
    } catch (error) {
      this.#users.delete(directory);
      return { isolated: (error as Error).message };
    }
  }

  /** Keeps the table in place while the VM of this directory runs, if the rules apply to its process. */
  guard(directory: string, pid: number, isInCeph = false): void {
    const { gid: group, uid: user = 0 } = statSync(`/proc/${pid}`, { throwIfNoEntry: false }) ?? {};
    if (group !== guestGroup && group !== formerGroup) {
      // A process that has just started gets its group a moment later.
      const opened = this.#users.get(directory);
      if (group === undefined || opened === undefined || opened.process !== undefined) return;
      const again = (): void => void (this.#users.get(directory) === opened && this.guard(directory, pid, isInCeph));
      return void delay(groupPollMs, undefined, { ref: false }).then(again);
    }
    this.#users.set(directory, { group, process: { pid, user, isInCeph } });
    // If nft fails, the next attempt follows.
    const check = (): void => void this.#queue.run(() => this.#ensure()).catch(logUnexpected);
    this.#timer ??= setInterval(check, checkMs).unref();
    // Another daemon may have deleted the table before this process began.
    check();
  }

  /** Returns the services of nodes that the guest has reached, and that the wall would refuse. */
  reachedNodes(directory: string): string | undefined {
    const user = this.#users.get(directory)?.process?.user;
    const passed = user === undefined ? undefined : this.#passed.get(user);
    if (passed === undefined) return undefined;
    const isAlone = [...this.#users.values()].filter(({ process }) => process?.user === user).length === 1;
    const more = passed.length > mostNamed ? ` and ${passed.length - mostNamed} more` : "";
    return `${isAlone ? "it" : "it or another unconfined guest"} has reached ${passed.slice(0, mostNamed).join(", ")}${more}`;
  }

  /**
   * Deletes the table if this was the last VM that needs it. `mayBeLeft`: also if the VM was not guarded, because it
   * may have ended while no daemon ran. One attempt is enough for all such VMs.
   */
  async leave(directory: string, mayBeLeft: boolean): Promise<void> {
    const wasUser = this.#users.delete(directory);
    if (this.#users.size > 0 || !(wasUser || (mayBeLeft && !this.#hasTidied))) return;
    this.#hasTidied = true;
    clearInterval(this.#timer);
    this.#timer = undefined;
    // A table that stays harms nobody.
    await this.#queue.run(() => this.#deleteUnused()).catch(ignore(ToolError));
  }

  async #ensure(): Promise<void> {
    if (this.#users.size === 0) return;
    const listed = await list();
    const hasFormer =
      [...this.#users.values()].some(({ group }) => group === formerGroup) ||
      (listed.includes(String(formerGroup)) && (await runningGroups()).has(formerGroup));
    const hasCeph = listed.includes(cephMark) || [...this.#users.keys()].some((path) => marksCeph({ path }));
    await this.#write(listed, hasFormer, hasCeph);
    const plan = this.#wall.plan();
    if (plan === null) return;
    await this.#keepWall(plan, hasFormer, hasCeph && this.#set?.cephObstacle === null);
    for (const [path, guest] of this.#users) {
      if (guest.process === undefined || guest.isClosed) continue;
      guest.isClosed = true;
      await closeEgress({ path }, guest.process.pid).catch(({ message }: Error) =>
        logUnexpected(`after a reload of the firewall, the guest in ${path} is unfiltered for a moment: ${message}`),
      );
    }
  }

  async #keepWall(plan: WallPlan, hasFormer: boolean, admitsCeph: boolean): Promise<void> {
    const exemptUsers = [...this.#users].flatMap(([path, { process }]) =>
      process?.isInCeph === true && !(admitsCeph && marksCeph({ path })) ? process.user : [],
    );
    const resolverRules = dnsRules(await resolversHere());
    const parts = { groups: groupsOf(hasFormer), linkMark, resolverRules, admitsCeph, exemptUsers };
    const listed = await runTool(["nft", "list", "table", ...this.#wallName.split(" ")]).catch(fallBack("", ToolError));
    await this.#wallTable.keep(wallRules(this.#wallName, plan, parts), listed, runTool);
    const passed = [...passedIn(listed, plan)].filter(([user]) => !plan.isEnforced || exemptUsers.includes(user));
    this.#passed = new Map(passed);
  }

  async #write(before: string, hasFormer: boolean, hasCeph: boolean): Promise<void> {
    const resolvers = await resolversHere();
    let cephObstacle = hasCeph ? await markObstacle() : null;
    const passage = !hasCeph ? "none" : cephObstacle === null ? "all" : "existing";
    const rules = guestRules(resolvers, hasFormer, passage);
    if (this.#set?.rules === rules && before === this.#set.listed) return;
    this.#set = null;
    let listed = await replaceTable(rules);
    // A route or a program of the kernel can give every socket a small window.
    if (passage === "all" && (await reachesLoopback(guestGroup))) {
      cephObstacle = "the filter cannot tell the connections of the guest from those of its disk";
      listed = await replaceTable(guestRules(resolvers, hasFormer, "existing"));
    }
    this.#set = { rules, listed, cephObstacle };
  }

  async #deleteUnused(): Promise<void> {
    if (this.#users.size > 0 || (await list()) === "" || (await runningGroups()).size > 0) return;
    const walls = (await nft(["list", "tables", "inet"])).match(new RegExp(`inet ${wallPrefix}\\w+`, "g")) ?? [];
    await nft(["-f", "-"], [table, ...walls].map(deletionOf).join(""));
    // Another daemon may have started a guest meanwhile.
    const groups = await runningGroups();
    if (groups.size > 0) await this.#write("", groups.has(formerGroup), false);
  }
}

/** Returns how nftables lists the table. Throws if it has changed already: later checks would accept that change. */
async function replaceTable(rules: string): Promise<string> {
  await nft(["-f", "-"], rules);
  const listed = await list();
  const verdicts = (text: string): string =>
    text.match(/\b(?:accept|reject|drop|return|jump|dormant)\b/g)?.join() ?? "";
  if (verdicts(listed) !== verdicts(rules)) throw new Error(`another program changes the table ${table} of nftables`);
  return listed;
}

/**
 * Lets the QEMU with this pid connect to one address and port while `connect` runs. The connection stays allowed. If
 * the daemon dies meanwhile, the permission ends by itself.
 */
export async function whileAllowed<T>(
  pid: number,
  address: string,
  port: number,
  connect: () => Promise<T>,
): Promise<T> {
  const group = statSync(`/proc/${pid}`, { throwIfNoEntry: false })?.gid;
  if (group !== guestGroup && group !== formerGroup) return connect();
  const own = `inet blixard_link_${pid}`;
  const target = `ip${isIP(address) === 6 ? "6" : ""} daddr ${address} tcp dport @ports`;
  const rules = `table ${own} {}
delete table ${own}
table ${own} {
  set ports { type inet_service; flags timeout; elements = { ${port} timeout 60s }; }
  chain out {
    type filter hook output priority filter - 2; policy accept;
    meta skgid ${group} ${target} ct mark set ${linkMark}
  }
}
`;
  await nft(["-f", "-"], rules);
  return connect().finally(() => nft(["delete", "table", ...own.split(" ")]).catch(logUnexpected));
}

/** Returns the groups of the guests that run in this network namespace, whichever daemon has started them. */
async function runningGroups(): Promise<ReadonlySet<number>> {
  const namespace = await readlink("/proc/self/ns/net");
  const groupOf = async (pid: string): Promise<readonly number[]> => {
    const { uid, gid } = await stat(`/proc/${pid}`);
    // A dynamic user of systemd has the number of its group.
    const isGuest = (gid === guestGroup || gid === formerGroup) && uid !== gid;
    return isGuest && (await readlink(`/proc/${pid}/ns/net`)) === namespace ? [gid] : [];
  };
  const pids = (await readdir("/proc")).filter((name) => /^\d+$/.test(name));
  return new Set(
    (await Promise.all(pids.map((pid) => groupOf(pid).catch(fallBack([], "process-ended", "denied"))))).flat(),
  );
}

/**
 * Returns a script that replaces the table in one step. Answers on published ports pass: somebody else began these
 * connections. The resolvers may run on this machine, or have the address of a metadata service.
 * `hasFormer`: guests of an older version run.
 */
export function guestRules(resolvers: readonly string[], hasFormer = false, ceph: CephPassage = "none"): string {
  const rules = [
    "ct direction reply accept",
    `ct mark ${linkMark} accept`,
    ...cephRules(ceph),
    ...dnsRules(resolvers),
    // TCP ignores an ICMP error on an open connection. One that has lost its mark would hang for a quarter of an hour.
    'oifname "lo" reject with tcp reset',
    'oifname "lo" reject',
    "fib daddr type { local, broadcast, multicast } reject",
    "ip daddr 169.254.0.0/16 reject",
    "ip6 daddr { fe80::/10, fd00:ec2::254 } reject",
    `ip daddr { ${metadataServices.ipv4.join(", ")} } reject`,
    `ip6 daddr { ${metadataServices.ipv6.join(", ")} } reject`,
  ];
  return `table ${table} {}
delete table ${table}
table ${table} {
  chain guests {
    ${rules.join("\n    ")}
  }
  chain out {
    type filter hook output priority filter; policy accept;
    meta skgid ${groupsOf(hasFormer)} jump guests
  }
}
`;
}

function groupsOf(hasFormer: boolean): string {
  return hasFormer ? `{ ${formerGroup}, ${guestGroup} }` : String(guestGroup);
}

function dnsRules(resolvers: readonly string[]): readonly string[] {
  return resolvers
    .map((address) => address.replace(/%.*/, ""))
    .map(
      (address) => `ip${isIP(address) === 6 ? "6" : ""} daddr ${address} meta l4proto { tcp, udp } th dport 53 accept`,
    );
}

export function missingCapabilities(status: string): readonly string[] {
  const effective = BigInt(`0x${/^CapEff:\s*([0-9a-f]+)/m.exec(status)?.[1] ?? "0"}`);
  return Object.entries(capabilities)
    .filter(([, bit]) => ((effective >> BigInt(bit)) & 1n) === 0n)
    .map(([name]) => name);
}

function list(): Promise<string> {
  return nft(["-s", "list", "table", ...table.split(" ")]).catch(fallBack("", ToolError));
}

function nft(args: readonly string[], input = ""): Promise<string> {
  const PATH = `${process.env["PATH"] ?? ""}:/usr/sbin:/sbin`;
  return new Promise((resolve, reject) => {
    const child = execFile("nft", args, { timeout: hangMs, env: { PATH } }, (error, stdout, stderr) => {
      if (error === null) return resolve(stdout);
      const isAbsent = (error as NodeJS.ErrnoException).code === "ENOENT";
      reject(
        new ToolError(isAbsent ? "nftables is not installed" : `nft: ${stderr.trim().split("\n")[0] || error.message}`),
      );
    });
    child.stdin?.on("error", () => undefined); // nft has ended early, which is reported above
    child.stdin?.end(input);
  });
}

function readText(file: string): Promise<string> {
  return readFile(file, "utf8").catch(fallBack("", "absent"));
}
