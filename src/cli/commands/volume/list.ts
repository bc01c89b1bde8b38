import { consistentFlag } from "../../flags/arguments.ts";
import { ListCommand } from "../../session/list-command.ts";
import { listingFlags } from "../../views/listing.ts";
import { volumeList, volumeListing } from "../../views/disks/volume-view.ts";
import { listVolumes } from "../../../client/vms/workload-list.ts";

export default class VolumeList extends ListCommand {
  static override summary = "List the disks of VMs, and the copies that workers keep.";
  static override description =
    "The states are disk: the current disk of the VM; copying: the disk or its replica moves to this worker; kept: an older copy, which `volume forget` deletes; unknown: it was adopted from a former member, and `volume import` gives it a VM; only: the VM has started without this copy, so it may contain data that no other copy has; deleting: it takes space until a worker has deleted it.";
  static override examples = [
    "<%= config.bin %> volume list",
    "<%= config.bin %> volume list --filter state=kept --json",
  ];
  static override flags = { ...listingFlags(volumeListing), consistent: consistentFlag };

  override async run(): Promise<void> {
    const { flags } = await this.parse(VolumeList);
    await this.show(flags, async () => volumeList(await listVolumes(this.daemon(flags), flags.consistent), flags));
  }
}
