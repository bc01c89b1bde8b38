/** Reads the catalogue of images for a command that must also work without a cluster. */

import type { CallOptions, Connection } from "../../transport/client.ts";
import type { ImageView } from "../../transport/messages.generated.ts";
import { userErrorOf } from "../../cli/session/failure.ts";

export async function importedImages(asked: Connection, options: CallOptions): Promise<readonly ImageView[]> {
  try {
    return (await asked.image.list({ onlyImported: true }, options)).images;
  } catch (error) {
    if (userErrorOf(error)?.code === "NOT_INITIALIZED") return [];
    throw error;
  }
}
