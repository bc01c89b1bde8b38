/** Images in the file of `apply`: a URL and the checksum of its file. Other content becomes a new version. */

import { Flags, type Interfaces } from "@oclif/core";
import { parseDigest } from "../settings/digest.ts";
import { sizeText, withoutEmpty, type Words } from "../settings/setting-forms.ts";
import { memoryBounds, parseMebibytes } from "../values/size.ts";
import { isPublicUrl, parseUrl, shownUrl } from "../values/url.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import type { WantedItem } from "./cluster-file.ts";
import { importUrl } from "../importers/disk-import.ts";
import type { ImageManifest } from "../../core/state-machine/model/vms/image-record.ts";
import type { ImageView } from "../../transport/messages.generated.ts";
import { byNames, changeOf, refusal, type ResourceChange, type ResourceKind } from "./resource.ts";

const flags = {
  url: Flags.custom<URL>({ parse: async (text) => parseUrl(text) })(),
  sha256: Flags.custom<string>({ parse: async (text) => parseDigest(text) })(),
  memory: Flags.custom<number>({ parse: async (text) => parseMebibytes(text, memoryBounds) })(),
  ready: Flags.string(),
};

export async function listImages(daemon: DaemonSession, consistent: boolean): Promise<readonly ImageView[]> {
  const request = { onlyImported: true, read: { consistent } };
  return (await daemon.read((client, options) => client.image.list(request, options))).images;
}

/** Returns whether this is an old version that `--new-version` has renamed. Its URL usually serves a newer file. */
export function isFormerVersion({ name, digest }: ImageView): boolean {
  return name.endsWith(`-${digest.slice(0, 12)}`);
}

export const images: ResourceKind = {
  flags,
  needsAdmin: false,
  async exported(daemon, consistent) {
    const views = await listImages(daemon, consistent);
    return byNames(
      views.filter((view) => view.origin?.url && !isFormerVersion(view)),
      wordsOf,
    );
  },
  async plan(daemon, items) {
    const views = new Map((await listImages(daemon, true)).map((view) => [view.name, view]));
    return items.map((item) => planned(daemon, item, views.get(item.name)));
  },
};

function wordsOf({ origin, manifest }: ImageView): Words {
  const { memoryMib, ready } = JSON.parse(manifest) as ImageManifest;
  const memory = memoryMib && sizeText(memoryMib);
  return withoutEmpty({ url: origin?.url || undefined, sha256: origin?.sha256, memory, ready });
}

function planned(daemon: DaemonSession, item: WantedItem, view: ImageView | undefined): ResourceChange {
  const { name } = item;
  const { url, sha256, memory: memoryMib, ready } = item.flags as Interfaces.InferredFlags<typeof flags>;
  if (url === undefined || sha256 === undefined)
    throw refusal(item, "INVALID_ARGUMENT", "it needs url and sha256", "`sha256sum FILE` prints the checksum.");
  if (name === "default")
    throw refusal(item, "INVALID_ARGUMENT", "this is the name of the built-in image", "Choose another name.");
  const present = view && wordsOf(view);
  const wanted = withoutEmpty({
    url: isPublicUrl(url) ? shownUrl(url) : (present?.["url"] as string | undefined),
    sha256,
    memory: memoryMib && sizeText(memoryMib),
    ready,
  });
  const change = changeOf(item, present, wanted, () =>
    importUrl(daemon, { url: url.href, sha256 }, { name, memoryMib, ready, newVersion: view !== undefined }),
  );
  const isOtherContent = change.differences.some(({ setting }) => setting !== "url");
  const note = `existing VMs keep the version of image ${name} that they were created from`;
  return { ...change, notes: isOtherContent && view?.vms.length ? [note] : [] };
}
