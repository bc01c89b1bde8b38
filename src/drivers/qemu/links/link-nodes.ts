/**
 * The QMP commands that change the block nodes of a link to a replica. `qemu-link.ts` decides when, and shows how the
 * nodes are connected. The guest's devices stay attached to the top node, and only the node below it is exchanged:
 *
 * 1. `connect` adds `copy`, an NBD client with TLS. A resync writes to it, but the guest does not yet.
 * 2. `enterQuorum` opens the local file again as `mine`, and puts `both` below the top. A write or a flush then
 *    succeeds only if it does on `mine` and on `copy`. Reads go to `mine` first.
 * 3. `leaveQuorum` opens the file once more as `alone`, and puts that below the top. It first adds the null node `none`
 *    to `both`, so that the flush of this change succeeds without the replica.
 * 4. `disconnect` removes the unused nodes, including `source`, from which a full resync reads.
 *
 * The guest must be paused for steps 2 and 3. The nodes live in QEMU, so a crash of the daemon may leave any part of
 * them. `belowTop` tells the next daemon whether the guest is linked, and `disconnect` ignores nodes that do not exist.
 */

import { lookup } from "node:dns/promises";
import { stat } from "node:fs/promises";
import { join } from "node:path";

import { UserError } from "../../../base/errors.ts";
import { either, flag, withFlags } from "../../../base/flagged-text.ts";
import { ignore } from "../../../base/os/expected-errors.ts";
import type { CopyTarget, RunDir } from "../../driver.ts";
import { volumeName, volumePath } from "../../run-directory.ts";
import { keyName } from "./link-key.ts";
import { usesDirectIo } from "../disks/block-nodes.ts";
import { directIo, volumeFileNode, volumeNode } from "../qemu-arguments.ts";
import type { QemuObserver } from "../qemu-observer.ts";
import { type Qmp, type QmpArguments, QmpError } from "../qmp-commands.ts";
import { whileAllowed } from "../network/user-network.ts";
import { grant } from "../../confinement/confined-directory.ts";

/** The subdirectory of the run directory that holds the TLS key of the link. */
export const linkDirectoryName = "link";
export const nodes = {
  both: "both",
  mine: "mine",
  copy: "copy",
  none: "none",
  alone: "alone",
  source: "source",
  next: "next",
  nextSource: "next-source",
} as const;

/** QEMU's end of a connection to a copy. */
interface ClientEnd {
  readonly node: string;
  /** The id of its TLS key in QEMU. */
  readonly key: string;
  /** The directory with that key, below the run directory. */
  readonly directory: string;
  /** Timeout for the NBD handshake. QEMU and its guest are blocked until it ends, and `cut` works only after it. */
  readonly greetingSeconds: number;
}

const replicaEnd: ClientEnd = { node: nodes.copy, key: "link-key", directory: linkDirectoryName, greetingSeconds: 10 };
/** Its handshake must end before the replica, which cannot answer meanwhile, counts as hung. */
export const successorEnd: ClientEnd = {
  node: nodes.next,
  key: "next-key",
  directory: join(linkDirectoryName, "next"),
  greetingSeconds: 4,
};

/**
 * Returns the options that open the volume file again. They omit `directIo`: `mine` takes no file lock, so nothing
 * would show that a direct write of a killed QEMU is still in flight.
 */
export function fileOptions(dir: RunDir): QmpArguments {
  return volumeFileNode(volumeName(dir));
}

/**
 * With `unmap`, a write of zeros may free its range in both files. A discard reaches neither, because `quorum` does not
 * pass it on: it might leave them with different content.
 */
export const quorumOptions = {
  driver: "quorum",
  "vote-threshold": 2,
  "read-pattern": "fifo",
  discard: "unmap",
} as const;

/** The arguments of a `blockdev-add` that only a QEMU with the driver accepts. */
export const quorumTrial = {
  driver: "quorum",
  "node-name": nodes.both,
  children: [{ driver: "null-co" }],
  "vote-threshold": 1,
} as const;

export interface QemuCommands {
  readonly pid: number;
  readonly qmp: Qmp;
  readonly observer?: Pick<QemuObserver, "reportLink">;
}

interface Statistics {
  readonly "node-name"?: string;
  readonly parent?: Statistics;
  readonly stats: { readonly wr_highest_offset: number };
}

export class LinkNodes {
  readonly #dir: RunDir;
  readonly #qemu: QemuCommands;

  constructor(dir: RunDir, qemu: QemuCommands) {
    this.#dir = dir;
    this.#qemu = qemu;
  }

  /**
   * Throws unless this QEMU has `yank` and the driver `quorum`. Asks the process, which may be older than the QEMU that
   * its worker has registered.
   */
  async requireSupport(): Promise<void> {
    const unsupported = (problem: string): UserError =>
      new UserError("DRIVER_UNAVAILABLE", problem, {
        next: either(
          "Install a QEMU that has it, such as Debian's, on this worker",
          withFlags`set ${flag("replicas")} 1`,
        ),
      });
    const yank = await this.#qemu.qmp.ask("query-yank", {}, true);
    if (yank.kind === "refused") throw unsupported(`QEMU could not cut the link to a replica that hangs: ${yank.text}`);
    const refusal = await this.#qemu.qmp.attempt("blockdev-add", quorumTrial);
    if (refusal !== null) throw unsupported(`QEMU cannot use its block driver quorum: ${refusal.message}`);
    await this.run("blockdev-del", { "node-name": nodes.both });
  }

  /** Connects to the server of a copy. */
  async connect({ link, host, port }: CopyTarget, end = replicaEnd): Promise<void> {
    const { node, key: keyObject, directory, greetingSeconds } = end;
    const key = { "qom-type": "tls-creds-psk", id: keyObject, endpoint: "client", username: keyName };
    await grant(this.#dir, join(this.#dir.path, directory), "enter");
    await grant(this.#dir, join(this.#dir.path, directory, "keys.psk"), "read");
    await this.run("object-add", { ...key, dir: directory });
    const { address } = await lookup(host);
    const server = { type: "inet", host: address, port: String(port) };
    const copy = { driver: "nbd", server, export: link, "tls-creds": keyObject, "open-timeout": greetingSeconds };
    await whileAllowed(this.#qemu.pid, address, port, () => this.add(node, { ...copy, discard: "unmap" }));
  }

  /** Removes all nodes that the guest does not use. */
  async disconnect(): Promise<void> {
    for (const node of [nodes.both, nodes.none, nodes.mine, nodes.source, nodes.copy]) await this.remove(node);
    await this.attempt("object-del", { id: replicaEnd.key });
  }

  /** Cuts the connection with a command that, unlike most, does not wait for a hung replica. */
  async cut(node: string = nodes.copy): Promise<void> {
    const instances = [{ type: "block-node", "node-name": node }];
    await this.#qemu.qmp.ask("yank", { instances }, true); // refused if there is no connection
  }

  /** QMP has no command that reads from a node. This one returns also after an error. */
  async probe(node: string): Promise<void> {
    await this.run("human-monitor-command", { "command-line": `qemu-io ${node} "read -q 0 512"` });
  }

  /** Opens the file again, for a job that reads it without making the guest wait. */
  async addSource(node: string): Promise<void> {
    const access = (await usesDirectIo(this.#qemu.qmp)) ? directIo : {};
    await this.add(node, { ...fileOptions(this.#dir), ...access, "read-only": true, locking: "off" });
  }

  /** Activates all nodes. From QEMU 10 on, they stay inactive after an incoming migration until the guest resumes. */
  async activate(): Promise<void> {
    await this.attempt("blockdev-set-active", { active: true });
  }

  /** The guest must be stopped. `unsentBytes` is what a resync has left, for the trace. */
  async enterQuorum(unsentBytes?: number): Promise<void> {
    // `quorum` shares its children with no other node, so the file is opened again.
    await this.add(nodes.mine, { ...fileOptions(this.#dir), locking: "off" });
    await this.add(nodes.both, { ...quorumOptions, children: [nodes.mine, nodes.copy] });
    await this.#putBelowTop(nodes.both);
    await this.#qemu.observer?.reportLink(unsentBytes);
  }

  /** The guest must be stopped. */
  async leaveQuorum(): Promise<void> {
    // QEMU flushes a node before changing it. Add a null child, so that the flush has a quorum without the replica.
    const { size } = await stat(volumePath(this.#dir));
    await this.attempt("blockdev-add", { driver: "null-co", "node-name": nodes.none, size, "read-zeroes": true });
    await this.attempt("x-blockdev-change", { parent: nodes.both, node: nodes.none });
    await this.leaveFlushed();
  }

  /** Like `leaveQuorum`, but fails unless both files can be flushed. */
  async leaveFlushed(): Promise<void> {
    await this.remove(nodes.alone);
    await this.add(nodes.alone, fileOptions(this.#dir));
    await this.#putBelowTop(nodes.alone);
    // No line may keep the guest from continuing without its replica.
    await this.#qemu.observer?.reportLink().catch(ignore(QmpError));
  }

  async belowTop(): Promise<string> {
    const below = (await this.#statisticsOf(volumeNode))?.parent?.["node-name"];
    if (below === undefined) throw failure("QEMU has no such disk");
    return below;
  }

  /** Returns the end of the highest write that a copy has answered. Writes of zeros count, too. */
  async highestWriteTo(node: string): Promise<number> {
    return (await this.#statisticsOf(node))?.stats.wr_highest_offset ?? 0;
  }

  async #statisticsOf(node: string): Promise<Statistics | undefined> {
    const all = (await this.run("query-blockstats", { "query-nodes": true })) as readonly Statistics[];
    return all.find((one) => one["node-name"] === node);
  }

  #putBelowTop(file: string): Promise<unknown> {
    return this.run("blockdev-reopen", {
      options: [{ driver: "raw", "node-name": volumeNode, discard: "unmap", file }],
    });
  }

  add(node: string, options: QmpArguments): Promise<unknown> {
    return this.run("blockdev-add", { "node-name": node, ...options });
  }

  remove(node: string): Promise<unknown> {
    return this.attempt("blockdev-del", { "node-name": node });
  }

  attempt(command: string, args: QmpArguments): Promise<unknown> {
    return this.#qemu.qmp.attempt(command, args);
  }

  run(command: string, args: QmpArguments = {}): Promise<unknown> {
    return this.#qemu.qmp.must(command, args);
  }
}

export function failure(why: string): UserError {
  return new UserError("DRIVER_FAILED", why);
}
