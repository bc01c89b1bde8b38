/** Handlers of the gRPC service `Image`: the catalogue, uploads from clients, and copies between nodes. */

import { UserError } from "../../../base/errors.ts";
import { parseJson } from "../../../base/json.ts";
import { settlesWithin } from "../../../base/time-limits.ts";
import type { ImageAnswered, ImageCommand } from "../../../core/state-machine/model/vms/image-record.ts";
import {
  builtInImage,
  copyOfManifest,
  type ImageBlob,
  type ImageManifest,
  blobsOf,
  imageParts,
  type ImageRecord,
  isManifest,
  manifestProblem,
} from "../../../core/state-machine/model/vms/image-record.ts";
import { usersOfImages } from "../../../core/state-machine/decisions/vms/image.ts";
import { parseName } from "../../../core/state-machine/model/names.ts";
import { getImage, listImages, listVms, listWorkers } from "../../../core/state-machine/state/query.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import { reportedElsewhere } from "../../../base/os/expected-errors.ts";
import type {
  ImageAddRequest,
  ImagePiece,
  ImageProgress,
  ImagePullRequest,
  ImageUploadRequest,
  ImageView,
} from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { manifestDigest } from "../../../drivers/images/image-manifest.ts";
import { prepareSpare } from "../../../drivers/images/spare-disk.ts";
import type { DialNode } from "../../host/connections.ts";
import type { BuiltInImage } from "../../host/drivers.ts";
import type { LocalImages, ImageProgress as Progress } from "../../worker/local-images.ts";
import { forwardStream } from "../forwarded-call.ts";
import { type Asked, executeAsked, readAs, requireCluster, type ServiceParts } from "../service-parts.ts";
import { textOf } from "../../../core/state-machine/texts/wording.ts";
import { versionOf } from "../../../core/state-machine/state/versions.ts";

export interface ImageServiceParts extends ServiceParts {
  readonly self: NodeId;
  readonly images: LocalImages;
  /** The image that this node builds itself; null if it cannot. */
  readonly builtIn: () => Promise<BuiltInImage | null>;
  readonly resolveNode: (node: string) => NodeId;
  readonly dialNode: DialNode;
}

/** Interval of progress messages. */
const reportEveryMs = 250;
const dialMs = 5_000;

export function imageService(parts: ImageServiceParts): ServiceHandlers["image"] {
  const { images } = parts;
  const command = async (asked: Asked, imageCommand: ImageCommand, context: CallContext) => {
    const { index, value } = await executeAsked<ImageAnswered>(parts, asked, imageCommand, context);
    return { index, ...value };
  };
  return {
    async list({ read, onlyImported }, context) {
      const freshness = await readAs(parts, read, context);
      return { freshness, images: [...(onlyImported ? [] : [await builtInView(parts)]), ...importedViews(parts)] };
    },
    async upload({ sha256, bytes, offset, data, zeros }: ImageUploadRequest) {
      requireCluster(parts);
      if (!(bytes > 0)) throw new UserError("INVALID_ARGUMENT", "a file of an image must not be empty");
      images.touch(sha256);
      const blob = { sha256, bytes };
      return {
        received:
          data.length + zeros === 0
            ? await images.store.received(blob)
            : await images.store.append(blob, offset, data, zeros),
      };
    },
    async add(request, context) {
      requireCluster(parts);
      const manifest = manifestOf(request);
      await checkPresence(parts, manifest);
      const name = parseName(request.name, "image name");
      return command(
        request,
        {
          kind: "image-add",
          name,
          digest: digestFor(parts.groupMember.state.images.get(name), manifest),
          manifest,
          node: parts.self,
          ...(request.newVersion ? { isNewVersion: true } : {}),
          ...originOf(request),
        },
        context,
      );
    },
    async remove(asked, context) {
      requireCluster(parts);
      const { name, force } = asked;
      return command(asked, { kind: "image-remove", name: parseName(name, "image name"), force }, context);
    },
    pull: (request, context) => pull(parts, request, context),
    async *fetch({ sha256, offset, anywhere, takesZeros }) {
      requireCluster(parts);
      if (anywhere) return yield* fetchFromHolder(parts, sha256, offset, takesZeros);
      yield* images.store.read(sha256, offset, takesZeros);
    },
  };
}

/**
 * Sends a file of an image in the catalogue from here, or from another node that has it. If that node fails, the next
 * one continues.
 */
async function* fetchFromHolder(
  { images, groupMember, self, dialNode }: ImageServiceParts,
  sha256: string,
  offset: number,
  takesZeros: boolean,
): AsyncGenerator<Init<ImagePiece>> {
  const isWanted = (blob: ImageBlob): boolean => blob.sha256 === sha256;
  const image = listImages(groupMember.state).find((one) => blobsOf(one).some(isWanted));
  const holders = image?.holders ?? [];
  // A worker that has started a VM has its kernel, also if it does not hold the whole image.
  const blob = image && blobsOf(image).find(isWanted);
  if (blob === undefined || holders.length === 0 || holders.includes(self) || (await images.store.has(blob))) {
    yield* images.store.read(sha256, offset, takesZeros);
    return;
  }
  let position = offset;
  let failure: unknown = new UserError("UNREACHABLE", `no node that has image ${image?.name} is a member`);
  for (const node of holders) {
    const holder = dialNode(node, dialMs);
    if (holder === null) continue;
    try {
      for await (const piece of holder.image.fetch({ sha256, offset: position, takesZeros })) {
        yield piece;
        position += piece.data.length + piece.zeros;
      }
      return;
    } catch (error) {
      failure = error;
    } finally {
      holder.close();
    }
  }
  throw failure;
}

function originOf({ origin }: ImageAddRequest): Pick<ImageRecord, "origin"> {
  if (origin === null) return {};
  return { origin: { ...(origin.url !== "" && { url: origin.url }), sha256: origin.sha256 } };
}

function manifestOf({ manifest }: ImageAddRequest): ImageManifest {
  const document = parseJson(manifest);
  if (document === undefined) throw new UserError("INVALID_ARGUMENT", "the manifest is not valid JSON");
  const problem = isManifest(document) ?? manifestProblem(document as ImageManifest);
  if (problem !== null) throw new UserError("INVALID_ARGUMENT", `the manifest: ${textOf(problem)}`);
  return copyOfManifest(document as ImageManifest);
}

/**
 * Verifies that this node has all files of the manifest, and begins to copy the disk for the first VM. Deletes a
 * damaged file, so that the client uploads it again.
 */
async function checkPresence({ images, self }: ImageServiceParts, manifest: ImageManifest): Promise<void> {
  for (const part of imageParts) {
    const blob = manifest[part];
    const state = blob === undefined ? "whole" : await images.store.check(blob);
    if (blob === undefined || state === "whole") continue;
    if (state === "damaged") await images.store.remove(blob.sha256);
    const what = state === "damaged" ? "was here, but damaged, and was dropped" : "is not here";
    throw new UserError("WRONG_STATE", `the ${part} (sha256:${blob.sha256}) ${what}`, {
      node: self,
      next: "Run the command again: it sends the missing part.",
    });
  }
  const { disk } = manifest;
  if (disk !== undefined) prepareSpare(images.store.pathOf(disk.sha256), disk.sha256);
}

function importedViews(parts: ImageServiceParts): readonly Init<ImageView>[] {
  const { state } = parts.groupMember;
  const users = usersOfImages(state);
  return listImages(state).map((image) => viewOf(parts, image, users.get(image.name) ?? []));
}

function viewOf({ groupMember }: ImageServiceParts, image: ImageRecord, vms: readonly string[]): Init<ImageView> {
  const { name, digest, manifest, holders, createdIndex, origin } = image;
  return {
    name,
    digest,
    version: versionOf(groupMember.state, "image", name),
    createdIndex,
    origin,
    manifest: JSON.stringify(manifest),
    bytes: sizeOf(manifest),
    vms,
    ...holdersOf(
      groupMember,
      holders.filter((node) => !groupMember.state.former.has(node)),
    ),
  };
}

/** An unchanged image keeps its stored digest, which for ISO images of release 0.2.0 does not depend on content. */
function digestFor(present: ImageRecord | undefined, manifest: ImageManifest): string {
  const digest = manifestDigest(manifest);
  return present !== undefined && manifestDigest(present.manifest) === digest ? present.digest : digest;
}

/** Describes the built-in image. Every worker with QEMU builds it itself, so digest and size are those of this node. */
async function builtInView({ groupMember, builtIn }: ImageServiceParts): Promise<Init<ImageView>> {
  const made = await builtIn();
  const { state } = groupMember;
  const holders = listWorkers(state)
    .filter(({ worker }) => worker.drivers.includes("qemu"))
    .map(({ worker }) => worker.node);
  const vms = listVms(state)
    .filter(({ spec }) => spec.driver === "qemu" && spec.image === builtInImage)
    .map(({ spec }) => spec.name);
  const content =
    made === null
      ? {}
      : {
          digest: manifestDigest(made.manifest),
          manifest: JSON.stringify(made.manifest),
          bytes: sizeOf(made.manifest),
        };
  return { name: builtInImage, builtIn: true, vms, ...content, ...holdersOf(groupMember, holders) };
}

function holdersOf(
  { state, raft }: ImageServiceParts["groupMember"],
  ids: readonly NodeId[],
): Pick<Init<ImageView>, "holderIds" | "holderNames"> {
  const names = new Map(listWorkers(state).map(({ worker }) => [worker.node, worker.name as string]));
  const configured = new Map(
    raft.configurations.flatMap(({ configuration }) => configuration.voters).map(({ id, name }) => [id, name]),
  );
  return { holderIds: [...ids], holderNames: ids.map((id) => names.get(id) ?? configured.get(id) ?? id) };
}

function sizeOf(manifest: ImageManifest): number {
  return blobsOf({ manifest }).reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Copies an image to a node. Any node accepts the request and forwards it to the target. */
async function* pull(
  parts: ImageServiceParts,
  { name, node }: ImagePullRequest,
  context: CallContext,
): AsyncGenerator<Init<ImageProgress>> {
  requireCluster(parts);
  const target = node === "" ? parts.self : parts.resolveNode(node);
  if (target !== parts.self) return yield* pullThere(parts, name, target, context);
  const image = getImage(parts.groupMember.state, name);
  if (image === undefined)
    throw new UserError("NOT_FOUND", `there is no image ${name} that could be pulled`, {
      node: parts.self,
      next: "See `blixard image list`.",
    });
  let latest: Progress | null = null;
  let wake = (): void => undefined;
  const onProgress = (progress: Progress): void => {
    latest = progress;
    wake();
  };
  const work = parts.images.ensure(image, { signal: context.signal, thorough: true, onProgress });
  const over = work.catch(reportedElsewhere).then(() => true);
  for (;;) {
    const isOver = await Promise.race([over, new Promise<boolean>((resolve) => (wake = () => resolve(false)))]);
    if (isOver) break;
    if (latest !== null) yield latest;
    await settlesWithin(reportEveryMs, work);
  }
  await work;
  yield { done: true, digest: image.digest, nodeId: parts.self };
}

async function* pullThere(
  parts: ImageServiceParts,
  name: string,
  target: NodeId,
  context: CallContext,
): AsyncGenerator<Init<ImageProgress>> {
  yield* forwardStream(parts, target, context, ({ image }) => image.pull({ name, node: "" }));
}
