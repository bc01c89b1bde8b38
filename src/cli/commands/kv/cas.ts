import { Args, Flags } from "@oclif/core";
import { keyArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { kvWritten } from "../../views/kv/kv-view.ts";
import { parseWholeNumber } from "../../../client/values/name.ts";

export default class KvCas extends DaemonCommand {
  static override summary = "Write a value if the present one is as expected (compare and swap).";
  static override examples = [
    "<%= config.bin %> kv cas /config/limits 43 --if-version 7",
    "<%= config.bin %> kv cas /leader n2 --if-value n1",
  ];
  static override args = { key: keyArgument, value: Args.string({ required: true, description: "The new value." }) };
  static override flags = {
    "if-version": Flags.custom<number>({
      parse: async (text) => parseWholeNumber(text, "a version", 0, Number.MAX_SAFE_INTEGER),
    })({
      description: "Write only if the key has this version.",
      exactlyOne: ["if-version", "if-value"],
      helpValue: "N",
    }),
    "if-value": Flags.string({ description: "Write only if the key has this value.", helpValue: "VALUE" }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(KvCas);
    const { key, value } = args;
    const condition = { ifVersion: flags["if-version"], ifValue: flags["if-value"] };
    const written = await this.daemon(flags).write(
      (daemon, request, options) => daemon.kv.compareAndSwap({ request, key, value, ...condition }, options),
      { keys: [key] },
    );
    await this.print(flags, kvWritten(key, "swapped", written));
  }
}
