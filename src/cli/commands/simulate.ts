import { join } from "node:path";
import { Flags } from "@oclif/core";
import { LocalCommand } from "../session/command.ts";

export default class Simulate extends LocalCommand {
  static override summary = "Simulate clusters with random faults, and check every trace against the specification.";
  static override description =
    "The consensus core, the replicated machine and the trace are the real ones; clock, network, disk and processes are simulated; with --storage sqlite the storage is the real one too. " +
    "The same seed gives the same run. What clients saw must be linearizable, and no acknowledged write may be lost. " +
    "The exit status is 8 if a run violates an invariant. Then the seed is printed, and a smaller scenario is written that fails in the same way.";
  static override examples = [
    "<%= config.bin %> simulate --seed 7 --nodes 5 --seconds 60",
    "<%= config.bin %> simulate --seed 7 --nodes 5 --hours 24 --faults crash,partition,bit-flip",
    "<%= config.bin %> simulate --seeds 20 --seconds 20 --storage sqlite",
    "<%= config.bin %> simulate --shards --seconds 5",
    "<%= config.bin %> simulate --scenario test/proofs/simulation/scenarios/figure-8.json --out ./traces",
  ];
  static override flags = {
    seed: Flags.integer({ description: "Seed of the first run.", default: 1, min: 0 }),
    seeds: Flags.integer({ description: "Number of runs, each with the next seed.", default: 1, min: 1 }),
    nodes: Flags.integer({ description: "Number of nodes.", default: 5, min: 1, max: 15 }),
    seconds: Flags.integer({
      description: "Virtual seconds with faults. [default: 30; with --shards 10]",
      min: 1,
      exclusive: ["hours"],
    }),
    hours: Flags.integer({ description: "Virtual hours with faults.", min: 1 }),
    faults: Flags.string({
      description: "Kinds of faults, or `none`. [default: a mix that the seed gives]",
      helpValue: "KIND,…",
    }),
    pace: Flags.integer({
      description: "Factor for the time between faults. [default: 1; with --hours 10]",
      min: 1,
    }),
    shards: Flags.boolean({
      description: "Instead of VMs, simulate keys that move into up to 16 shards, and batches over several of them.",
      exclusive: ["hours", "planted", "scenario"],
    }),
    clients: Flags.integer({ description: "Number of clients. [default: 3; with --shards 32]", min: 0, max: 100 }),
    think: Flags.integer({
      description:
        "Mean milliseconds between two requests of a client. [default: 120; with --hours 5000; with --shards 20]",
      min: 1,
    }),
    storage: Flags.option({
      options: ["memory", "sqlite"] as const,
      default: "memory" as const,
      description: "Storage of the simulated nodes: a model, or the real storage.",
    })(),
    planted: Flags.string({
      description: "Add this bug to the run, to test whether the checks find it.",
      helpValue: "BUG",
    }),
    scenario: Flags.string({ description: "Play this scenario instead of random faults.", helpValue: "FILE" }),
    out: Flags.string({
      description: "Write the traces to this directory, each run to a subdirectory named by its seed.",
      helpValue: "DIR",
    }),
    "shrink-seconds": Flags.integer({
      description: "Seconds for the reduction of a failed run to a smaller scenario; 0: none.",
      default: 60,
      min: 0,
    }),
    spec: Flags.string({
      description: "Directory of the specification. [default: the specification of this program]",
      helpValue: "DIR",
    }),
  };

  override async run(): Promise<number> {
    const { flags } = await this.parse(Simulate);
    const { hours, spec, "shrink-seconds": shrinkSeconds, ...rest } = flags;
    const { runSimulations } = await import("../checks/simulated-runs.ts");
    return runSimulations({
      ...rest,
      seconds: hours === undefined ? (flags.seconds ?? (flags.shards ? 10 : 30)) : hours * 3_600,
      pace: flags.pace ?? (hours === undefined ? 1 : 10),
      thinkMs: flags.think ?? (flags.shards ? 20 : hours === undefined ? 120 : 5_000),
      clients: flags.clients ?? (flags.shards ? 32 : 3),
      shrinkSeconds,
      specDirectory: spec ?? join(this.config.root, "spec"),
    });
  }
}
