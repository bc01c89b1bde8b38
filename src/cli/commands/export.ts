import { Flags } from "@oclif/core";
import { exportWhole } from "../../client/apply/whole-export.ts";
import { consistentFlag } from "../flags/arguments.ts";
import { DaemonCommand } from "../session/command.ts";
import { clusterJson, clusterYaml, exportCluster, omissionsOf } from "../../client/apply/workload-export.ts";
import { listWorkloads } from "../../client/vms/workload-list.ts";

export default class Export extends DaemonCommand {
  static override summary = "Print the VMs and services, or the whole cluster, as YAML for `apply`.";
  static override description =
    "Contains the settings, not the disks (see `vm backup`). Without --all, it lacks the files for the first boot of a guest: SSH keys, password, user data. A comment says which of them each VM has. The variables of services are references to files, and `apply` keeps their values.";
  static override examples = ["<%= config.bin %> export > vms.yaml", "<%= config.bin %> export --all > cluster.yaml"];
  static override flags = {
    all: Flags.boolean({
      description:
        "Also print projects, networks, images, backup schedules and public SSH keys. Secrets are references to files.",
    }),
    consistent: consistentFlag,
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(Export);
    const daemon = this.daemon(flags);
    const { vms } = await listWorkloads(daemon, "vm", flags.consistent);
    const { vms: services } = await listWorkloads(daemon, "service", flags.consistent);
    const { cluster, omittedImages } = flags.all
      ? await exportWhole(daemon, { vms, services }, flags.consistent)
      : { cluster: exportCluster(vms, services), omittedImages: [] };
    const omissions = omissionsOf(vms, flags.all);
    const omitted = [...new Set([...omissions.values()].flat())].join(", ");
    const count = omissions.size === 1 ? `VM ${[...omissions.keys()].join()}` : `${omissions.size} VMs`;
    const images = omittedImages.join(", ");
    const comment =
      images && `Not in this file: images without a URL. Import them into a new cluster first: ${images}.`;
    await this.print(flags, {
      json: { ...(flags.json ? clusterJson(cluster) : cluster) },
      notes: [
        ...(omissions.size === 0 ? [] : [`not exported, of ${count}: ${omitted}`]),
        ...(images === "" ? [] : [`not exported, because the cluster knows no URL for these images: ${images}`]),
      ],
      text: () => clusterYaml(cluster, omissions, comment),
    });
  }
}
