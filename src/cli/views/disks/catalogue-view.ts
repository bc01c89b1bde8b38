/** `image list --catalogue` as an answer. */

import { formatMebibytes } from "../../../client/values/size.ts";
import type { Answer } from "../../terminal/answer.ts";
import type { CatalogueRow } from "../../../client/importers/image-catalogue.ts";
import { type Column, renderTable } from "../table.ts";

const columns: readonly Column<CatalogueRow>[] = [
  { heading: "NAME", cell: ({ name }) => name },
  { heading: "MEMORY", cell: ({ memoryMib }) => formatMebibytes(memoryMib), right: true },
  { heading: "DISK", cell: ({ diskMib }) => formatMebibytes(diskMib), right: true },
  { heading: "USER", cell: ({ user }) => user },
  { heading: "SOURCE", cell: ({ url }) => new URL(url).host },
];

export function catalogueList(rows: readonly CatalogueRow[]): Answer {
  const catalogue = rows.map((row) => ({ ...row, checksums: row.checksums ?? null, sha256: row.sha256 ?? null }));
  return {
    json: { catalogue },
    notes: rows.length === 0 ? ["the catalogue in BLIXARD_IMAGE_CATALOGUE is empty"] : [],
    text: (paint) => (rows.length === 0 ? null : renderTable(columns, rows, paint)),
  };
}
