import { LocalCommand } from "../../session/command.ts";
import { summarizeContexts } from "../../../client/logins/context.ts";
import { contextList } from "../../views/logins/user-view.ts";

export default class ContextList extends LocalCommand {
  static override summary = "List the clusters to which you have logged in.";
  static override examples = ["<%= config.bin %> context list"];

  override async run(): Promise<void> {
    const { flags } = await this.parse(ContextList);
    await this.print(flags, contextList(await summarizeContexts()));
  }
}
