import { consistentFlag } from "../../flags/arguments.ts";
import { ListCommand } from "../../session/list-command.ts";
import { listingFlags } from "../../views/listing.ts";
import { vmList, vmListing } from "../../views/vms/vm-list.ts";
import { listWorkloads } from "../../../client/vms/workload-list.ts";

export default class VmList extends ListCommand {
  static override summary = "List the VMs of the cluster.";
  static override examples = [
    "<%= config.bin %> vm list",
    "<%= config.bin %> vm list --columns name,observed,ended --filter observed=failed,stopped",
    "<%= config.bin %> vm list --consistent --json",
  ];
  static override flags = { ...listingFlags(vmListing), consistent: consistentFlag };

  override async run(): Promise<void> {
    const { flags } = await this.parse(VmList);
    const { consistent } = flags;
    await this.show(flags, async () => {
      const vms = await listWorkloads(this.daemon(flags), "vm", consistent);
      return vmList(vms, flags);
    });
  }
}
