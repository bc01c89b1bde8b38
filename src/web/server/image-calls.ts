/** The calls of the page about images. This process downloads and converts them, as `image import` does. */

import { UserError } from "../../base/errors.ts";
import { parseDigest } from "../../client/settings/digest.ts";
import { parseName } from "../../client/values/name.ts";
import { parseUrl } from "../../client/values/url.ts";
import { requireUserError } from "../../client/session/user-error.ts";
import { type CatalogueRow, catalogueRow, readCatalogue } from "../../client/importers/image-catalogue.ts";
import { importedImages } from "../../client/disks/imported-images.ts";
import { type AddressGuard, addressGuard, addressRefusal } from "../../client/importers/address-guard.ts";
import { compareChecksum } from "../../client/importers/checksums.ts";
import { withScratch } from "../../client/importers/scratch-directory.ts";
import { type ImageSettings, type ImageSource, importDisk, importUrl } from "../../client/importers/disk-import.ts";
// The HTTPS process may be unable to read its code after it has become another user.
import "../../client/importers/http-request.ts";
import type { ImagesData } from "../page-data.ts";
import { imagesData } from "../views/images.ts";
import type { Call, CallParts } from "./call.ts";
import type { JobResult } from "./jobs.ts";
import { requireRole } from "./required-role.ts";
import { receiveUpload, requireSpace } from "./uploads.ts";
import { says } from "../../core/state-machine/texts/phrase-match.ts";

export function catalogueOrProblem(): { readonly rows: readonly CatalogueRow[]; readonly problem: string } {
  try {
    return { rows: readCatalogue(), problem: "" };
  } catch (thrown) {
    return { rows: [], problem: requireUserError(thrown).message };
  }
}

async function list({ session }: CallParts): Promise<ImagesData> {
  const { rows, problem } = catalogueOrProblem();
  return { ...imagesData(await session.read(importedImages), rows), catalogueProblem: problem };
}

/** Refuses a name that is taken before the long work begins. */
async function settingsFor({ session, fields }: CallParts, name: string): Promise<ImageSettings> {
  if (fields.flag("newVersion")) return { name, newVersion: true, expected: fields.expected };
  if (!(await session.read(importedImages)).some((image) => image.name === name)) return { name };
  const next = "Choose another name, or replace the image.";
  throw new UserError("ALREADY_EXISTS", `there is an image ${name} already`, { next });
}

const ready = (name: string): JobResult => ({
  text: `The image ${name} is ready.`,
  link: { label: "Images", href: "/images" },
});

function digestIn({ fields }: CallParts): string | undefined {
  const text = fields.text("sha256").trim();
  return text === "" ? undefined : parseDigest(text);
}

function download({ session, jobs }: CallParts, source: ImageSource, settings: ImageSettings, guard: AddressGuard) {
  return jobs.start({
    title: `Download of ${settings.name}`,
    mayCancel: true,
    work: async ({ progress, signal }) => {
      await withScratch((directory) => importUrl(session, source, settings, { progress, signal, directory, guard }));
      return ready(settings.name);
    },
  });
}

async function fetchCatalogued(parts: CallParts): Promise<object> {
  await requireRole(parts.session, "operator", "fetch an image");
  const row = catalogueRow(parts.fields.text("name"));
  const settings = { ...(await settingsFor(parts, row.image)), memoryMib: row.memoryMib };
  return download(parts, row, settings, addressGuard([row.url, row.checksums ?? row.url]));
}

async function fetchUrl(parts: CallParts): Promise<object> {
  const { session, fields } = parts;
  await requireRole(session, "admin", "fetch an image that is not in the catalogue");
  const url = parseUrl(fields.text("url").trim());
  const refusal = addressRefusal(url, []);
  if (refusal !== null) throw refusal;
  const sha256 = digestIn(parts);
  const source = { url: url.href, sha256, isUnchecked: sha256 === undefined && fields.flag("isUnchecked") };
  return download(parts, source, await settingsFor(parts, parseName(fields.text("name"), "image")), addressGuard());
}

/** The page then sends the content to `uploadRoute`. */
async function upload(parts: CallParts): Promise<object> {
  const { session, fields, jobs } = parts;
  await requireRole(session, "operator", "upload an image");
  const original = fields.text("file").slice(0, 200);
  const bytes = fields.count("bytes");
  const digest = digestIn(parts);
  const settings = { ...(await settingsFor(parts, parseName(fields.text("name"), "image"))), original };
  await requireSpace(original, bytes);
  return jobs.start({
    title: `Upload of ${settings.name}`,
    mayCancel: true,
    work: (job) =>
      receiveUpload(jobs, job, bytes, async (path) => {
        const { progress, signal } = job;
        try {
          if (digest !== undefined)
            await compareChecksum(path, { algorithm: "sha256", digest }, progress, signal, original);
          progress.show(`reading ${original}`, "this may take minutes");
          await importDisk(session, path, settings, { progress, signal });
          return ready(settings.name);
        } catch (thrown) {
          const error = requireUserError(thrown);
          const next = says(error.phrase ?? "", "not-a-disk")
            ? "Give one disk image, such as a cloud image in qcow2 format."
            : error.place.next;
          throw new UserError(
            error.code,
            error.message.replaceAll(path, () => original),
            next ? { next } : {},
          );
        }
      }),
  });
}

function remove({ fields, write }: CallParts): Promise<unknown> {
  fields.requireConfirmed("name");
  const name = fields.text("name");
  return write((daemon, request, options) =>
    daemon.image.remove({ request, name, expected: fields.expected }, options),
  );
}

export const imageCalls: Readonly<Record<string, Call>> = {
  "Image.List": { is: "read", run: list },
  "Image.Upload": { is: "once", run: upload },
  "Image.Fetch": { is: "once", run: fetchCatalogued },
  "Image.FetchUrl": { is: "once", may: "admin", run: fetchUrl },
  "Image.Remove": { is: "write", run: remove },
};
