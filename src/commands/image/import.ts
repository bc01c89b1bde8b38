import { Args, Flags } from "@oclif/core";
import { DaemonCommand } from "../../cli/session/command.ts";
import { checkSums } from "../../importers/checksums.ts";
import { withRawDisk } from "../../importers/disk-image.ts";
import { checkImageFiles } from "../../importers/image-files.ts";
import { importImage } from "../../cli/work/image-import.ts";
import { imageChanged } from "../../cli/views/image-view.ts";
import { parseName } from "../../cli/flags/name.ts";
import { memoryBounds, parseMebibytes } from "../../cli/flags/size.ts";
import { UserError } from "../../base/errors.ts";
import type { ImageResponse } from "../../transport/messages.generated.ts";

export default class ImageImport extends DaemonCommand {
  static override summary =
    "Import a disk image, an installer, or a kernel with an initrd and perhaps a disk, as an image for VMs.";
  static override description =
    "A disk image needs a boot loader, as cloud images have. It may be packed (gzip, xz, Zstandard, bzip2), and raw, qcow2, VMDK, VHDX, VHD or VDI. From an ISO image, VMs boot until a system is installed on their disk. The content is stored on the node of --addr. Other workers fetch it from there when a VM needs it, or with `image pull`. An interrupted import continues where it stopped.";
  static override examples = [
    "<%= config.bin %> image import debian-12-genericcloud-amd64.qcow2 --name debian --memory 512",
    "<%= config.bin %> image import debian-12-genericcloud-amd64.qcow2 --name debian --checksums SHA512SUMS",
    "<%= config.bin %> image import debian-12.4.0-amd64-netinst.iso --name installer",
    "<%= config.bin %> image import vmlinuz initrd.img --name web",
    "<%= config.bin %> image import vmlinuz initrd.img root.raw --name db --cmdline 'root=/dev/vda ro' --memory 512 --ready 'db login:'",
  ];
  static override usage = ["image import DISK-IMAGE --name NAME", "image import KERNEL INITRD [DISK] --name NAME"];
  static override args = {
    kernel: Args.string({
      required: true,
      description: "Disk image with a boot loader; or a kernel, as QEMU takes it.",
    }),
    initrd: Args.string({ description: "Initial RAM disk." }),
    disk: Args.string({ description: "Raw disk; each VM gets a copy of its own." }),
  };
  static override flags = {
    name: Flags.custom<string>({ parse: async (text) => parseName(text, "image") })({
      required: true,
      description: "Name of the image.",
      helpValue: "NAME",
    }),
    cmdline: Flags.string({ description: "Additional arguments for the kernel command line.", helpValue: "WORDS" }),
    memory: Flags.custom<number>({ parse: async (text) => parseMebibytes(text, memoryBounds) })({
      description: "Minimum memory for a boot, in MiB. VMs get this much by default.",
      helpValue: "SIZE",
    }),
    "new-version": Flags.boolean({
      description:
        "Import it as the new content of a name that exists. The former content gets a name of its own, and VMs that were made from it keep it.",
    }),
    sha256: Flags.custom<string>({ parse: async (text) => parseDigest(text) })({
      description: "Published SHA-256 of the file. If it differs, nothing is imported.",
      helpValue: "DIGEST",
    }),
    checksums: Flags.string({
      description: "File with the published checksums of all files, such as SHA256SUMS or SHA512SUMS.",
      helpValue: "FILE",
    }),
    ready: Flags.string({
      description:
        "Beginning of the console line that shows that the guest is up. [default: blixard-guest: ready; for a disk image a login prompt, or the answer of QEMU's guest agent]",
      helpValue: "TEXT",
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ImageImport);
    const { name, cmdline, memory: memoryMib, ready, "new-version": newVersion } = flags;
    const { kernel, initrd, disk } = args;
    const daemon = this.daemon(flags);
    const signal = daemon.timeLimit();
    const given = [kernel, initrd, disk].filter((file) => file !== undefined);
    await checkSums(given, { ...flags, signal });
    let added: ImageResponse;
    if (initrd === undefined) {
      if (cmdline !== undefined)
        throw new UserError("INVALID_ARGUMENT", "--cmdline is for an image with a kernel of its own", {
          next: "Leave it out, or give: KERNEL INITRD [DISK].",
        });
      added = await withRawDisk(
        kernel,
        ({ path, boot, isIso }) =>
          importImage(daemon, {
            name,
            files: isIso ? { iso: path } : { disk: path },
            original: kernel,
            boot,
            memoryMib,
            ready,
            newVersion,
          }),
        signal,
      );
    } else {
      for (const warning of await checkImageFiles(given)) this.notify(warning);
      added = await importImage(daemon, {
        name,
        files: { kernel, initrd, disk },
        cmdline,
        memoryMib,
        ready,
        newVersion,
      });
    }
    await this.print(flags, imageChanged(name, "imported", added));
  }
}

function parseDigest(text: string): string {
  const digest = text
    .trim()
    .toLowerCase()
    .replace(/^sha256:/, "");
  if (/^[0-9a-f]{64}$/.test(digest)) return digest;
  throw new UserError("INVALID_ARGUMENT", `"${text}" is no SHA-256 digest: it must have 64 hexadecimal digits`, {
    next: "For a file with checksums, use --checksums FILE.",
  });
}
