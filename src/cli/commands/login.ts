import { Args, Flags } from "@oclif/core";
import { LocalCommand, readAddress } from "../session/command.ts";
import { defaultRequestMs } from "../../client/session/daemon-session.ts";
import { loggedIn } from "../views/logins/user-view.ts";
import { login } from "../../client/logins/login.ts";
import { UserError } from "../../base/errors.ts";

export default class Login extends LocalCommand {
  static override summary = "Log in to a cluster, and store your TLS key in a context.";
  static override description =
    "Verifies the cluster by the token before anything is sent, creates a TLS key, and registers it. With --context NAME, other commands then use this cluster from this machine. An existing context of this name is replaced.";
  static override examples = ["<%= config.bin %> login 127.0.0.1:7100 --token TOKEN --context prod"];
  static override args = {
    node: Args.custom<string>({ parse: readAddress })({
      required: true,
      description: "Address of a node of the cluster.",
    }),
  };
  static override flags = {
    token: Flags.string({
      description: "The token from `user add` or `user token`.",
      required: true,
      env: "BLIXARD_TOKEN",
      helpValue: "TOKEN",
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(Login);
    const { token, context, timeout = defaultRequestMs } = flags;
    if (context === undefined)
      throw new UserError("INVALID_ARGUMENT", "the context has no name", { next: "Give --context NAME." });
    await this.print(flags, loggedIn(await login(args.node, token, context, timeout)));
  }
}
