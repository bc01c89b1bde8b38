import { Args } from "@oclif/core";
import { parseName } from "../../../client/values/name.ts";
import { userArgument } from "../../flags/user-flags.ts";
import { DaemonCommand } from "../../session/command.ts";
import { apiTokenRevoked } from "../../views/logins/api-token-view.ts";

export default class UserRevoke extends DaemonCommand {
  static override summary = "Revoke a token for the HTTP API.";
  static override description = "Each node refuses the token, and ends its streams, as soon as it learns of this.";
  static override examples = ["<%= config.bin %> user revoke ci 3f9a61c07be2"];
  static override args = {
    name: userArgument,
    id: Args.custom<string>({ parse: async (text) => parseName(text, "token") })({
      required: true,
      description: "Id of the token, as `user tokens` shows it.",
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(UserRevoke);
    const { name, id } = args;
    await this.daemon(flags).write((daemon, request, options) =>
      daemon.cluster.revokeApiToken({ request, name, id }, options),
    );
    await this.print(flags, apiTokenRevoked(name, id));
  }
}
