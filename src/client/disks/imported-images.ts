/** Reads the imported images, also without a cluster, and warns about those with too few copies. */

import type { CallOptions, Connection } from "../../transport/client.ts";
import type { ImageView } from "../../transport/messages.generated.ts";
import { userErrorOf } from "../session/user-error.ts";

export async function importedImages(client: Connection, options: CallOptions): Promise<readonly ImageView[]> {
  try {
    return (await client.image.list({ onlyImported: true }, options)).images;
  } catch (error) {
    if (userErrorOf(error)?.code === "NOT_INITIALIZED") return [];
    throw error;
  }
}

/** Warns of images in use that would be lost with one machine, unless there are no other `machines`. */
export function imageWarnings(images: readonly ImageView[], machines: number): readonly string[] {
  return images.flatMap(({ name, builtIn, vms, holderNames: [holder, ...others] }) => {
    if (builtIn || vms.length === 0 || others.length > 0) return [];
    const image = `image ${name}, which ${vms.length === 1 ? `VM ${vms[0]} uses` : `${vms.length} VMs use`}`;
    if (holder === undefined) return [`no node holds ${image}; import it again under this name`];
    const next = `copy it with \`blixard image pull ${name} --node NODE\``;
    return machines > 1 ? [`only ${holder} holds ${image}; ${next}`] : [];
  });
}
