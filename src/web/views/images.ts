/** The images of the cluster and those of the catalogue. */

import { formatBytes, formatMebibytes } from "../../client/values/size.ts";
import type { CatalogueRow } from "../../client/importers/image-catalogue.ts";
import type { ImageManifest } from "../../core/state-machine/model/vms/image-record.ts";
import type { ImageView } from "../../transport/messages.generated.ts";
import type { Choice, ImagesData } from "../page-data.ts";
import { listed } from "../sentence.ts";

const rowOf = ({ name }: ImageView, rows: readonly CatalogueRow[]) => rows.find(({ image }) => image === name);

export function imagesData(
  images: readonly ImageView[],
  rows: readonly CatalogueRow[],
): Omit<ImagesData, "catalogueProblem"> {
  return {
    images: images.map((image) => {
      const { name, bytes, holderNames, vms } = image;
      const { iso, kernel } = JSON.parse(image.manifest) as ImageManifest;
      const kind = iso !== undefined ? "ISO image" : kernel === undefined ? "disk image" : "kernel";
      const choice = rowOf(image, rows)?.name ?? name;
      return {
        name,
        version: image.version,
        choice,
        kind,
        size: formatBytes(bytes),
        holders: listed(holderNames),
        vms,
      };
    }),
    catalogue: rows.map(({ name, image, url, memoryMib, diskMib }) => ({
      name,
      source: new URL(url).host,
      version: images.find((one) => one.name === image)?.version,
      needs: `${formatMebibytes(memoryMib)} memory, ${formatMebibytes(diskMib)} disk`,
    })),
  };
}

/** Returns the images to choose from. A catalogue image has its catalogue name, so that VMs get its default sizes. */
export function imageChoices(images: readonly ImageView[], rows: readonly CatalogueRow[]): readonly Choice[] {
  const choices = images.map((image): Choice => {
    const row = rowOf(image, rows);
    if (row === undefined) return { value: image.name, label: image.name };
    return { value: row.name, label: row.name, hint: `Its user is ${row.user}.` };
  });
  return [{ value: "default", label: "built-in test image" }, ...choices];
}
