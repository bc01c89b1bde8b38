/** The benchmarks that `npm run bench -- NAME` runs. The comment at the top of each file explains its flags. */

export interface Benchmark {
  /** The program, in this directory. */
  readonly file: string;
  readonly about: string;
}

export const benchmarks: ReadonlyMap<string, Benchmark> = new Map([
  ["writes", { file: "write-throughput.ts", about: "writes and reads of keys, beside etcd" }],
  ["versions", { file: "versions.ts", about: "writes of this checkout, compared with another one" }],
  ["growth", { file: "growth.ts", about: "writes with more nodes, larger values, more keys and more groups" }],
  ["draw-growth", { file: "draw-growth.ts", about: "draws the charts of `growth` from its stored results" }],
  ["learners", { file: "learners.ts", about: "what learners cost the leader" }],
  ["fleet", { file: "fleet.ts", about: "50 daemons beside 10: at rest, with VMs, and when a quarter of them dies" }],
  ["backup-speed", { file: "backup-speed.ts", about: "a full backup and a restore, beside restic" }],
  ["backup-ways", { file: "backup-ways.ts", about: "backups and restores by TLS and S3, of running VMs, and clones" }],
  ["comparison", { file: "comparison.ts", about: "the comparison of two copies after a failover" }],
  ["copy", { file: "replica.ts", about: "what a replica of a disk costs a guest" }],
  ["firewall", { file: "firewall.ts", about: "what 64 firewall rules cost the TCP throughput of a guest" }],
  ["events", { file: "event-costs.ts", about: "what a reboot, a restart, a move and a failover read and write" }],
  ["verify", { file: "verify.ts", about: "the speed of `verify` and `model`" }],
]);

/** Splits the arguments into the name of a benchmark and its own arguments. Flags without a name are for `writes`. */
export function splitArguments(words: readonly string[]): { name: string | undefined; rest: readonly string[] } {
  const [first, ...rest] = words;
  if (first === "--help" || first === "-h") return { name: undefined, rest };
  return first?.startsWith("-") ? { name: "writes", rest: words } : { name: first, rest };
}
