import { Args, Flags } from "@oclif/core";
import { DaemonCommand } from "../../session/command.ts";
import { imageSourceOf, importSource } from "../../../client/importers/image-source.ts";
import { fileNameIn, parseUrl } from "../../../client/values/url.ts";
import { imageChanged } from "../../views/disks/image-view.ts";
import { parseDigest } from "../../../client/settings/digest.ts";
import { parseName } from "../../../client/values/name.ts";
import { memoryBounds, parseMebibytes } from "../../../client/values/size.ts";
import { UserError } from "../../../base/errors.ts";

export default class ImageImport extends DaemonCommand {
  static override summary = "Import an image for VMs: from the catalogue, from a URL, or from files.";
  static override description =
    "An image is a disk, an installer, or a kernel with an initrd and an optional disk. This command downloads URLs and the images of `image list --catalogue`, through HTTPS_PROXY if that is set, and compares them with the published checksum. A disk image needs a boot loader, as cloud images have. It may be compressed (gzip, xz, Zstandard, bzip2), and raw, qcow2, VMDK, VHDX, VHD or VDI. From an ISO image, VMs boot until a system is installed on their disk. An ISO image without a boot record, such as a CD with drivers, is for --cdrom. The content is stored on the node of --addr. Other workers fetch it from there when a VM needs it, or with `image pull`. An interrupted download or import resumes where it stopped.";
  static override examples = [
    "<%= config.bin %> image import debian:13",
    "<%= config.bin %> image import https://images.example/shop.qcow2 --name shop",
    "<%= config.bin %> image import debian-12-genericcloud-amd64.qcow2 --name debian --memory 512",
    "<%= config.bin %> image import debian-12-genericcloud-amd64.qcow2 --name debian --checksums SHA512SUMS",
    "<%= config.bin %> image import debian-12.4.0-amd64-netinst.iso --name installer",
    "<%= config.bin %> image import vmlinuz initrd.img --name web",
    "<%= config.bin %> image import vmlinuz initrd.img root.raw --name db --cmdline 'root=/dev/vda ro' --memory 512 --ready 'db login:'",
  ];
  static override usage = [
    "image import SYSTEM:VERSION|URL [--name NAME]",
    "image import DISK-IMAGE --name NAME",
    "image import KERNEL INITRD [DISK] --name NAME",
  ];
  static override args = {
    kernel: Args.string({
      required: true,
      description: "Name in the catalogue, URL or file of a disk image; or a kernel file.",
    }),
    initrd: Args.string({ description: "Initial RAM disk." }),
    disk: Args.string({ description: "Raw disk; each VM gets a copy of its own." }),
  };
  static override flags = {
    name: Flags.custom<string>({ parse: async (text) => parseName(text, "image") })({
      description: "Name of the image. Required for files. [default: from the catalogue or the URL]",
      helpValue: "NAME",
    }),
    cmdline: Flags.string({ description: "Additional arguments for the kernel command line.", helpValue: "WORDS" }),
    memory: Flags.custom<number>({ parse: async (text) => parseMebibytes(text, memoryBounds) })({
      description: "Minimum memory for a boot, in MiB. VMs get this much by default.",
      helpValue: "SIZE",
    }),
    "new-version": Flags.boolean({
      description: "Replace the image of this name. The previous version is renamed, and existing VMs keep using it.",
    }),
    sha256: Flags.custom<string>({ parse: async (text) => parseDigest(text) })({
      description: "Published SHA-256 of the file. If it differs, nothing is imported.",
      helpValue: "DIGEST",
    }),
    checksums: Flags.string({
      description:
        "List of published checksums, such as SHA256SUMS or SHA512SUMS. [default for a URL: the list in the same directory]",
      helpValue: "FILE|URL",
    }),
    "no-checksum": Flags.boolean({
      description: "Download a URL for which no checksum is published.",
      exclusive: ["sha256", "checksums"],
    }),
    ready: Flags.string({
      description:
        "Beginning of the console line that shows that the guest is up. [default: blixard-guest: ready; for a disk image a login prompt, or the answer of QEMU's guest agent]",
      helpValue: "TEXT",
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ImageImport);
    const source = imageSourceOf([args.kernel, args.initrd, args.disk], flags);
    const { row, url } = source;
    const name = flags.name ?? row?.image ?? defaultName(url);
    const added = await importSource(this.daemon(flags), name, source, (line) => this.notify(line));
    const notes = name === row?.image ? [`create a VM with \`blixard vm create NAME --image ${row.name}\``] : [];
    await this.print(flags, { ...imageChanged(name, "imported", added), notes });
  }
}

/** Derives a name from the file name in a URL: `shop-1-2` for `…/shop_1.2.qcow2.xz`. */
function defaultName(url: string | undefined): string {
  const file = url === undefined ? "" : fileNameIn(parseUrl(url)).toLowerCase();
  const words = file.replace(/(?:\.[a-z][a-z0-9]{1,4}){1,2}$/, "").replaceAll(/[^a-z0-9]+/g, "-");
  const name = words.slice(0, 63).replaceAll(/^-|-$/g, "");
  if (name !== "") return name;
  throw new UserError("INVALID_ARGUMENT", "the image needs a name", { next: "Give one with --name NAME." });
}
