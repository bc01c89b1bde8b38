import { consistentFlag } from "../../flags/arguments.ts";
import { ListCommand } from "../../session/list-command.ts";
import { listingFlags } from "../../views/listing.ts";
import { serviceList, serviceListing } from "../../views/vms/service-view.ts";
import { listWorkloads } from "../../../client/vms/workload-list.ts";

export default class ServiceList extends ListCommand {
  static override summary = "List the services of the cluster.";
  static override examples = [
    "<%= config.bin %> service list",
    "<%= config.bin %> service list --columns name,state,failure --filter state=failed",
    "<%= config.bin %> service list --consistent --json",
  ];
  static override flags = { ...listingFlags(serviceListing), consistent: consistentFlag };

  override async run(): Promise<void> {
    const { flags } = await this.parse(ServiceList);
    const { consistent } = flags;
    await this.show(flags, async () => {
      const services = await listWorkloads(this.daemon(flags), "service", consistent);
      return serviceList(services, flags);
    });
  }
}
