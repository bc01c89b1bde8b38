import { ListCommand } from "../../session/list-command.ts";
import { surveyNodes } from "../../../client/cluster/node-survey.ts";
import { listingFlags } from "../../views/listing.ts";
import { nodeList, nodeListing } from "../../views/cluster/node-view.ts";

export default class NodeList extends ListCommand {
  static override summary = "List the nodes of the cluster and whether each of them answers.";
  static override description =
    "Asks all members in parallel, for at most one second, so a dead node does not delay the list. With shards, a star marks the groups that a node leads.";
  static override examples = [
    "<%= config.bin %> node list",
    "<%= config.bin %> node list --columns name,version,database --filter reachable=yes",
  ];
  static override flags = listingFlags(nodeListing);

  override async run(): Promise<void> {
    const { flags } = await this.parse(NodeList);
    await this.show(flags, async () => nodeList(await this.daemon(flags).read(surveyNodes), flags));
  }
}
