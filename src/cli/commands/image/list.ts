import { Flags } from "@oclif/core";
import { consistentFlag } from "../../flags/arguments.ts";
import { ListCommand } from "../../session/list-command.ts";
import { catalogueList } from "../../views/disks/catalogue-view.ts";
import { readCatalogue } from "../../../client/importers/image-catalogue.ts";
import { imageList, imageListing } from "../../views/disks/image-view.ts";
import { listingFlags } from "../../views/listing.ts";

export default class ImageList extends ListCommand {
  static override summary = "List the images of the cluster, or those of the catalogue.";
  static override examples = [
    "<%= config.bin %> image list",
    "<%= config.bin %> image list --catalogue",
    "<%= config.bin %> image list --columns name,sha256,held --filter held=n2",
  ];
  static override flags = {
    ...listingFlags(imageListing),
    consistent: consistentFlag,
    catalogue: Flags.boolean({
      description:
        "List the images that can be downloaded by name. BLIXARD_IMAGE_CATALOGUE names another catalogue file.",
      exclusive: ["columns", "filter", "sort", "watch", "consistent"],
    }),
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(ImageList);
    if (flags.catalogue) return this.print(flags, catalogueList(readCatalogue()));
    const { consistent } = flags;
    await this.show(flags, async () => {
      const images = await this.daemon(flags).read((daemon, options) =>
        daemon.image.list({ read: { consistent } }, options),
      );
      return imageList(images, flags);
    });
  }
}
