/**
 * A VM whose disk a test writes through QEMU's own block layer, by a second monitor. Its guest is only a boot loader,
 * so it starts at little cost, and the file of the disk changes only when the test writes.
 */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { guestAgentSocket } from "../../../src/drivers/qemu/guests/qemu-guest-agent.ts";
import { QmpClient } from "../../../src/drivers/qemu/qmp-client.ts";
import { bootDisk } from "./boot-disk.ts";
import { type Cluster, steadyVms } from "./cluster.ts";
import { eventually } from "./eventually.ts";
import { processesIn } from "./own-processes.ts";
import { programDirectory } from "./program-directory.ts";
import type { LaunchOptions, TestNode } from "./test-node.ts";

export const mib = 2 ** 20;
export const waitMs = 240_000;
const socket = "test.sock";

/**
 * Stands for the agent that a boot loader lacks, for which each backup would wait 10 s. It has no file systems. It runs
 * beside QEMU, because the daemon connects only to sockets of the VM's user.
 */
const agent = String.raw`
use Socket;
socket(my $server, PF_UNIX, SOCK_STREAM, 0);
bind($server, pack_sockaddr_un($ARGV[0])) && listen($server, 8) or die "$ARGV[0]: $!";
$SIG{PIPE} = "IGNORE";
while (accept(my $daemon, $server)) {
  while (<$daemon>) {
    my $id = /"id":(\d+)/ ? $1 : 0;
    syswrite($daemon, /"guest-(sync|fsfreeze)/ ? qq({"return":$id}\n) : qq({"error":{"desc":"no such command"}}\n));
  }
}`;

/** Options for daemons whose QEMU has the second monitor. */
export function withTestMonitor(directory: string): LaunchOptions {
  const bin = programDirectory(directory);
  const path = process.env["PATH"];
  writeFileSync(join(bin, "agent.pl"), agent, { mode: 0o644 });
  const script = `#!/bin/bash
if [[ "$*" == *qmp.sock* ]]; then
  [ -d own ] && own=own/
  setpriv --pdeathsig KILL perl '${bin}/agent.pl' "\${own}${guestAgentSocket}" &
  set -- "\${@//${guestAgentSocket}/unused.sock}" -qmp "unix:\${own}${socket},server=on,wait=off"
fi
PATH='${path}' exec qemu-system-x86_64 "$@"
`;
  writeFileSync(join(bin, "qemu-system-x86_64"), script, { mode: 0o755 });
  return { ...steadyVms, environment: { PATH: `${bin}:${path}` } };
}

/** Imports the image `loader`. */
export async function importLoader(node: TestNode, directory: string): Promise<void> {
  const file = join(directory, "loader.raw");
  writeFileSync(file, bootDisk("\r\nlogin: "));
  await node.json(["image", "import", file, "--name", "loader", "--memory", "32"]);
}

export class WrittenVm {
  readonly name: string;
  readonly uuid: string;
  readonly #cluster: Cluster;

  private constructor(cluster: Cluster, name: string, uuid: string) {
    this.#cluster = cluster;
    this.name = name;
    this.uuid = uuid;
  }

  static async create(cluster: Cluster, name: string, diskMib: number, ...flags: string[]): Promise<WrittenVm> {
    const settings = ["--image", "loader", "--memory", "32", "--disk", String(diskMib), "--boot-deadline", "4m"];
    const { vm } = await cluster.any.json(["vm", "create", name, ...settings, ...flags, "--wait"]);
    return new WrittenVm(cluster, name, vm.uuid);
  }

  async owner(): Promise<TestNode> {
    return this.#cluster.node((await this.#cluster.vm(this.name)).ownerName);
  }

  async directory(): Promise<string> {
    return join((await this.owner()).dataDir, "vms", this.uuid);
  }

  async diskPath(): Promise<string> {
    return join(await this.directory(), "disk.raw");
  }

  async qemuPid(): Promise<number | undefined> {
    return processesIn(await this.directory()).find(({ commandLine }) => commandLine[0]?.endsWith("x86_64"))?.pid;
  }

  /** Runs commands of `qemu-io`, such as `write -P 7 0 512`, on the disk that begins at this MiB of the volume. */
  async io(commands: readonly string[], offsetMib = 0): Promise<void> {
    const dir = { path: await this.directory() };
    const connect = () => QmpClient.connect(dir, socket, waitMs, () => undefined).catch(() => undefined);
    const qmp = await eventually(connect, waitMs, "QEMU answers");
    try {
      for (const command of commands) {
        const line = { "command-line": `qemu-io range-${offsetMib} "${command}"` };
        const printed = await qmp.execute("human-monitor-command", line, waitMs);
        if (printed !== "") throw new Error(`${command}: ${String(printed)}`);
      }
    } finally {
      qmp.close();
    }
  }
}
