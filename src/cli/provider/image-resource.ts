/** `blixard_image`. */

import { existsSync } from "node:fs";

import { counted } from "../../base/counted.ts";
import { UserError } from "../../base/errors.ts";
import { noProgress } from "../../client/session/progress.ts";
import { listWorkloads } from "../../client/vms/workload-list.ts";
import { sizeText } from "../../client/settings/setting-forms.ts";
import ImageImport from "../commands/image/import.ts";
import { digestOf } from "../../client/importers/checksums.ts";
import { withRawDisk } from "../../client/importers/disk-image.ts";
import {
  imageSourceOf,
  type ImportFlags,
  importSource,
  type NamedSource,
} from "../../client/importers/image-source.ts";
import type { ImageManifest } from "../../core/state-machine/model/vms/image-record.ts";
import type { ImageView } from "../../transport/messages.generated.ts";
import { type Attribute, attributesOf, computed, flagsIn, valuesOf } from "./attributes.ts";
import { consistent, type Operation } from "./operation.ts";
import { existsAlready, nameAttribute, nullIfAbsent, type Obstacle, type Plan, type Resource } from "./resource.ts";
import { isKnown, textIn, unknownValue, type Value, type Values } from "./values.ts";

const { name: _, "new-version": __, ...flags } = ImageImport.flags;

const sha256Of = (file: string): Promise<string> => digestOf(file, "sha256", noProgress, undefined, file);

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
    "An image. A change, also of the content of a file, imports a new version, and existing VMs keep theirs. The machine that applies downloads or reads the files.",
  attributes: [
    nameAttribute("image"),
    ...files,
    ...fromFlags,
    computed("digest", "string", "SHA-256 of the image.", () => true),
    computed("file_sha256", "string", "SHA-256 of each file that was imported; null for a download.", () => true),
  ],
  validate: sourceOf,
  hasFiles: true,
  review,
  obstacle,
  async create(operation, planned) {
    const name = textIn(planned, "name");
    // The cluster would accept the same content again, and a later destroy would delete somebody else's image.
    if ((await findImage(operation, name)) !== undefined) throw existsAlready("blixard_image", "image", name);
    return importFrom(operation, planned, false);
  },
  /** After an import, or if the name has other content, the source is known only if it was a public URL. */
  async read(operation, state) {
    const found = await findImage(operation, textIn(state, "name"));
    if (found === undefined) return null;
    if (found.digest === state["digest"]) return withHashes(found, state);
    const { memoryMib, ready, cmdline } = JSON.parse(found.manifest) as ImageManifest;
    const settings = valuesOf(fromFlags, { memory: memoryMib && sizeText(memoryMib), ready, cmdline });
    return { name: found.name, digest: found.digest, source: found.origin?.url || null, ...settings };
  },
  update: (operation, planned) => importFrom(operation, planned, true),
  remove(operation, state) {
    const name = textIn(state, "name");
    return operation
      .write((client, request, options) => client.image.remove({ request, name }, options))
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

/** Returns the files of this machine that the values name. There are none for a download, or after an import. */
async function localFiles(values: Values): Promise<readonly string[]> {
  if (textIn(values, "source") === "") return [];
  const source = await sourceOf(values);
  return source.url === undefined ? source.files : [];
}

/** The state of an earlier release has no hashes. It gets them unless the files have changed since their import. */
async function withHashes(view: ImageView, state: Values): Promise<Values> {
  const lacksHashes = textIn(state, "file_sha256") === "" && existsSync(textIn(state, "source"));
  const paths = lacksHashes ? await localFiles(state) : [];
  const hashes = paths.length === 0 ? null : await hashesOf(paths);
  return hashes !== null && (await isMadeOf(view, paths)) ? { ...state, file_sha256: hashes } : state;
}

/** The attributes that the digest depends on, besides the content. */
const inManifest = ["cmdline", "memory", "ready"];

/**
 * Detects changed file contents. Keeps the digest known if it cannot change, because an unknown digest would replace
 * the VMs that refer to it.
 */
async function review(operation: Operation, plan: Plan): Promise<Plan> {
  const { prior, planned, changed, replacing } = plan;
  const isComplete = [...files, ...fromFlags].every(({ name }) => isKnown(planned[name]));
  if (prior === null || replacing.length > 0 || !isComplete) return plan;
  const name = textIn(prior, "name");
  const paths = await localFiles(planned);
  const having = (digest: Value, hashes: Value): Plan => ({
    ...plan,
    planned: { ...planned, digest, file_sha256: hashes },
  });
  const digest = changed.some((one) => inManifest.includes(one)) ? unknownValue : textIn(prior, "digest");
  if (paths.length === 0) {
    if (changed.length === 0) return plan;
    const isChecked = planned["no_checksum"] !== true && !changed.includes("source");
    const { sha256 } = await flagsIn<ImportFlags>(fromFlags, planned);
    const isSame = isChecked && sha256 !== undefined && sha256 === (await findImage(operation, name))?.origin?.sha256;
    return having(isSame ? digest : unknownValue, null);
  }
  const hashes = await hashesOf(paths);
  if (hashes === null) {
    const detail =
      changed.length === 0 ? "The image stays as it is." : "The apply fails unless it creates the file first.";
    operation.warn(`a file of image ${name} is missing on this machine: ${paths.join(", ")}`, detail);
    return plan;
  }
  if (hashes === prior["file_sha256"]) return having(digest, isKnown(digest) ? hashes : unknownValue);
  if (await mayHaveContent(operation, prior, paths)) return changed.length === 0 ? plan : having(digest, unknownValue);
  if (changed.length === 0)
    operation.warn(
      `image ${name} gets a new version, because its file has changed`,
      "Existing VMs keep their version.",
    );
  return having(unknownValue, unknownValue);
}

/**
 * A state has no hashes after an import, nor if an earlier release has written it and no refresh has followed. Unknown
 * hashes are no change, so the files are compared with the version of the image that the state names.
 */
async function mayHaveContent(operation: Operation, prior: Values, paths: readonly string[]): Promise<boolean> {
  const wasDownloaded = prior["source"] !== null && (await localFiles(prior)).length === 0;
  if (prior["file_sha256"] !== null || wasDownloaded) return false;
  const version = (await listImages(operation)).find(({ digest }) => digest === prior["digest"]);
  return version === undefined || isMadeOf(version, paths);
}

async function obstacle(operation: Operation, state: Values): Promise<Obstacle | null> {
  const view = await findImage(operation, textIn(state, "name"));
  if (view === undefined || view.vms.length === 0) return null;
  const why = `image ${view.name} is in use by ${counted(view.vms.length, "VM")}`;
  const next = "Add a second image and give it to the VMs. Then remove this image.";
  if ((JSON.parse(view.manifest) as ImageManifest).disk !== undefined) return { why, next };
  // A VM with a disk gets another kernel or ISO image in place. Other VMs are replaced before the image is.
  const { vms } = await listWorkloads(operation.daemon, "vm", true);
  const staysInUse = vms.some(({ name, diskMib }) => diskMib > 0 && view.vms.includes(name));
  return staysInUse ? { why, next, prevents: "replacement" } : { why, next };
}

async function listImages(operation: Operation): Promise<readonly ImageView[]> {
  const request = { onlyImported: true, ...consistent };
  return (await operation.read((client, options) => client.image.list(request, options))).images;
}

async function findImage(operation: Operation, name: string): Promise<ImageView | undefined> {
  return (await listImages(operation)).find((image) => image.name === name);
}

async function importFrom(operation: Operation, planned: Values, isNewVersion: boolean): Promise<Values> {
  const name = textIn(planned, "name");
  const source = await sourceOf(planned, isNewVersion);
  // If a file changes during the import, the next plan notices that.
  const hashes = source.url === undefined ? await hashesOf(source.files) : null;
  const added = importSource(operation.daemon, name, source, (line) => operation.warn(line));
  return { digest: (await operation.unlessStopped(added, `the import of image ${name}`)).digest, file_sha256: hashes };
}

/** Returns the SHA-256 of each file, with commas between them. Null if a file is missing. */
async function hashesOf(files: readonly string[]): Promise<string | null> {
  return files.every((file) => existsSync(file)) ? (await Promise.all(files.map(sha256Of))).join(",") : null;
}

/** Returns whether the image was made of these files. It converts a disk image, so it is slower than `hashesOf`. */
async function isMadeOf({ manifest }: ImageView, files: readonly string[]): Promise<boolean> {
  const { kernel, initrd, disk, iso } = JSON.parse(manifest) as ImageManifest;
  const stored = [kernel, initrd, disk, iso].flatMap((blob) => blob?.sha256 ?? []).join(",");
  const [file = "", ...others] = files;
  return stored === (others.length > 0 ? await hashesOf(files) : await withRawDisk(file, ({ path }) => sha256Of(path)));
}
