/** A size without a unit is in MiB, so `--disk 20` gives an installer a disk on which no system fits. */

import type { ImageManifest } from "../../core/state-machine/model/vms/image-record.ts";
import type { VmCreateRequest } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import type { DaemonSession } from "../session/daemon-session.ts";

const smallestUsualMib = 512;

/** Returns a warning for each of these VMs that boots an ISO image and has a tiny disk. */
export async function installerWarnings(
  daemon: DaemonSession,
  vms: readonly Init<VmCreateRequest>[],
): Promise<readonly string[]> {
  const small = vms.filter(
    ({ diskMib = 0, image = "default" }) => diskMib > 0 && diskMib < smallestUsualMib && image !== "default",
  );
  if (small.length === 0) return [];
  const { images } = await daemon.read((client, options) => client.image.list({}, options));
  return small.flatMap(({ name, diskMib, image, imageDigest }) => {
    const found = images.find((one) => (imageDigest ? one.digest === imageDigest : one.name === image));
    if ((JSON.parse(found?.manifest || "{}") as Partial<ImageManifest>).iso === undefined) return [];
    const what = `the disk of VM ${name} has ${diskMib} MiB, which is too small for most installers`;
    return [`warning: ${what}; a size in GiB needs its unit, as in ${diskMib}GiB`];
  });
}
