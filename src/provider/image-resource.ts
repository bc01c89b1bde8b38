/** `blixard_image`. */

import { UserError } from "../base/errors.ts";
import { sizeText } from "../forms/setting-forms.ts";
import ImageImport from "../commands/image/import.ts";
import { imageSourceOf, type ImportFlags, importSource, type NamedSource } from "../importers/image-source.ts";
import type { ImageManifest } from "../machine/model/image-record.ts";
import type { ImageView } from "../transport/messages.generated.ts";
import { type Attribute, attributesOf, computed, flagsIn, valuesOf } from "./attributes.ts";
import { consistent, type Operation } from "./operation.ts";
import { existsAlready, nameAttribute, nullIfAbsent, type Resource } from "./resource.ts";
import { textIn, type Values } from "./values.ts";

const { name: _, "new-version": __, ...flags } = ImageImport.flags;
const fromFlags = attributesOf(flags);

const files: readonly Attribute[] = [
  {
    name: "source",
    type: "string",
    use: "required",
    description:
      "Name in the catalogue, URL or file of a disk image or an ISO image; or, with `initrd`, a kernel file.",
  },
  { name: "initrd", type: "string", use: "optional", description: "File of the initial RAM disk." },
  { name: "disk", type: "string", use: "optional", description: "With `initrd`: file of a raw disk." },
];

export const imageResource: Resource = {
  description:
    "An image. A change imports a new version, and existing VMs keep theirs. The machine that applies downloads or reads the files.",
  attributes: [nameAttribute("image"), ...files, ...fromFlags, computed("digest", "string", "SHA-256 of the image.")],
  validate: sourceOf,
  async create(operation, planned) {
    const name = textIn(planned, "name");
    // The cluster would accept the same content again, and a later destroy would remove another one's image.
    if ((await findImage(operation, name)) !== undefined) throw existsAlready("blixard_image", "image", name);
    return importFrom(operation, planned, false);
  },
  /** After an import, or if the name has other content, the source is known only if it was a public URL. */
  async read(operation, state) {
    const found = await findImage(operation, textIn(state, "name"));
    if (found === undefined) return null;
    if (found.digest === state["digest"]) return state;
    const { memoryMib, ready, cmdline } = JSON.parse(found.manifest) as ImageManifest;
    const settings = valuesOf(fromFlags, { memory: memoryMib && sizeText(memoryMib), ready, cmdline });
    return { name: found.name, digest: found.digest, source: found.origin?.url || null, ...settings };
  },
  update: (operation, planned) => importFrom(operation, planned, true),
  remove(operation, state) {
    const name = textIn(state, "name");
    return operation
      .write((asked, request, options) => asked.image.remove({ request, name }, options))
      .catch(nullIfAbsent);
  },
};

async function sourceOf(values: Values, isNewVersion = false): Promise<NamedSource> {
  const [source = "", initrd, disk] = files.map(({ name }) => textIn(values, name) || undefined);
  if (disk !== undefined && initrd === undefined)
    throw new UserError("INVALID_ARGUMENT", "`disk` is for an image with a kernel of its own", {
      next: "Give a disk image as `source`, or add `initrd`.",
    });
  const given = await flagsIn<ImportFlags>(fromFlags, values);
  return imageSourceOf([source, initrd, disk], { ...given, "new-version": isNewVersion });
}

async function findImage(operation: Operation, name: string): Promise<ImageView | undefined> {
  const request = { onlyImported: true, ...consistent };
  const { images } = await operation.read((asked, options) => asked.image.list(request, options));
  return images.find((image) => image.name === name);
}

async function importFrom(operation: Operation, planned: Values, isNewVersion: boolean): Promise<Values> {
  const name = textIn(planned, "name");
  const source = await sourceOf(planned, isNewVersion);
  const added = importSource(operation.daemon, name, source, (line) => operation.warn(line));
  return { digest: (await operation.unlessStopped(added, `the import of image ${name}`)).digest };
}
