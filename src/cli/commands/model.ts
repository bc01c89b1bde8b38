import { Args, Flags } from "@oclif/core";
import { LocalCommand } from "../session/command.ts";

export default class Model extends LocalCommand {
  static override summary = "Check a TLA+ specification by exploring all of its states.";
  static override description =
    "Reads the modules beside the specification and its .cfg as TLC does: constants, invariants, properties of steps, constraints, symmetry, view. The exit status is 8 if something is violated. Then the shortest path to the violation is printed.";
  static override examples = [
    "<%= config.bin %> model spec/MCRaft.tla",
    "<%= config.bin %> model Mine.tla --config Small.cfg --workers 1 --json",
  ];
  static override args = { spec: Args.string({ required: true, description: "The .tla file of the root module." }) };
  static override flags = {
    config: Flags.string({ description: "The configuration. [default: the .cfg of the same name]", helpValue: "FILE" }),
    workers: Flags.integer({
      description: "Number of threads. [default: one for each processor]",
      min: 1,
      max: 64,
      helpValue: "N",
    }),
    "max-states": Flags.integer({
      description: "Stop without a verdict after this number of distinct states.",
      min: 1,
      helpValue: "N",
    }),
    "safety-only": Flags.boolean({
      description: "Do not check liveness properties.",
    }),
  };

  override async run(): Promise<number> {
    const { args, flags } = await this.parse(Model);
    const { explore } = await import("../checks/exploration.ts");
    const { config, workers, "max-states": maxStates, "safety-only": safetyOnly, timeout, json } = flags;
    return explore({ file: args.spec, configurationFile: config, workers, maxStates, safetyOnly, timeout, json });
  }
}
