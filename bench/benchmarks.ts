/** The benchmarks that `npm run bench -- NAME` runs. The comment at the top of each file explains its flags. */

export interface Benchmark {
  /** The program, in this directory. */
  readonly file: string;
  readonly about: string;
}

export const benchmarks: ReadonlyMap<string, Benchmark> = new Map([
  ["writes", { file: "write-throughput.ts", about: "writes and reads of keys, beside etcd" }],
  ["failover", { file: "failover.ts", about: "the gap in writes after the loss of a leader, beside etcd" }],
  ["versions", { file: "versions.ts", about: "writes of this checkout, compared with another one" }],
  ["large", { file: "large-state.ts", about: "pauses, a restart and a join with a million keys" }],
  ["growth", { file: "growth.ts", about: "writes with more nodes, larger values, more keys and more groups" }],
  ["draw-growth", { file: "draw-growth.ts", about: "draws the charts of `growth` from its stored results" }],
  ["learners", { file: "learners.ts", about: "what learners cost the leader" }],
  ["fleet", { file: "fleet.ts", about: "50 daemons beside 10: at rest, with VMs, and when a quarter of them dies" }],
  ["regions", { file: "regions.ts", about: "reads at a distant learner" }],
  ["shards", { file: "shards.ts", about: "moves of keys, and writes with several shards" }],
  ["tls", { file: "tls.ts", about: "what TLS costs" }],
  ["tracing", { file: "tracing.ts", about: "what traces cost" }],
  ["core", { file: "core.ts", about: "a write without disk and network" }],
  ["storage", { file: "storage.ts", about: "durable writes of the storage alone" }],
  ["start", { file: "daemon-start.ts", about: "the start of a daemon" }],
  ["data-path", { file: "data-path.ts", about: "the block nodes of a VM, beside those of Proxmox VE" }],
  ["ceph", { file: "ceph.ts", about: "the disk of a guest on Ceph, beside that of plain QEMU" }],
  ["disk", { file: "disk-copies.ts", about: "copies of a disk" }],
  ["holes", { file: "holes.ts", about: "copies of an almost empty disk of 2 TiB, beside those of one of 10 GiB" }],
  ["backup", { file: "backup-reads.ts", about: "how much a backup reads after a change" }],
  ["backup-speed", { file: "backup-speed.ts", about: "a full backup and a restore, beside restic" }],
  ["copy", { file: "replica.ts", about: "what a replica of a disk costs a guest" }],
  ["firewall", { file: "firewall.ts", about: "what 64 firewall rules cost the TCP throughput of a guest" }],
  ["events", { file: "event-costs.ts", about: "what a reboot, a restart, a move and a failover read and write" }],
  ["vms", { file: "running-vms.ts", about: "what 100 running VMs and their watchdogs cost a worker" }],
  ["capacity", { file: "failover-capacity.ts", about: "placement and the check of failovers with 10,000 VMs" }],
  ["sampling", { file: "sampling.ts", about: "what the samples for graphs cost a worker" }],
  ["web", { file: "web-page.ts", about: "the time until a browser paints the overview" }],
  ["history", { file: "history.ts", about: "the history of one VM among a million events" }],
  ["verify", { file: "verify.ts", about: "the speed of `verify` and `model`" }],
  ["simulate", { file: "simulate.ts", about: "the speed of the simulator" }],
]);

/** Splits the arguments into the name of a benchmark and its own arguments. Flags without a name are for `writes`. */
export function splitArguments(words: readonly string[]): { name: string | undefined; rest: readonly string[] } {
  const [first, ...rest] = words;
  if (first === "--help" || first === "-h") return { name: undefined, rest };
  return first?.startsWith("-") ? { name: "writes", rest: words } : { name: first, rest };
}
