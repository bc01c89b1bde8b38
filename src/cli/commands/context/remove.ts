import { Args } from "@oclif/core";
import { completes } from "../../../client/settings/completes.ts";
import { parseName } from "../../../client/values/name.ts";
import { LocalCommand } from "../../session/command.ts";
import { removeContext } from "../../../client/logins/context.ts";

export default class ContextRemove extends LocalCommand {
  static override summary = "Delete a context and its TLS key.";
  static override description = "The cluster accepts this TLS key until an administrator removes the user.";
  static override examples = ["<%= config.bin %> context remove prod"];
  static override args = {
    name: completes(
      "context",
      Args.custom<string>({ parse: async (text) => parseName(text, "context") })({
        required: true,
        description: "Name of the context.",
      }),
    ),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ContextRemove);
    const { name } = args;
    removeContext(name);
    await this.print(flags, { json: { name }, text: () => `context ${name} deleted` });
  }
}
