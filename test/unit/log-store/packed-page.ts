/** Packs rows in the same format as SQLite (see `src/log-store/rows/row-page.ts`), without SQLite. */

import { rowChecksum } from "../../../src/log-store/disk/checksum.ts";
import type { Row } from "../../../src/log-store/storage.ts";

/** `rows` must be sorted by key. */
export function packedPage(group: string, rows: readonly Row[]): Buffer {
  const texts = rows.map(({ table, key, value }) => Buffer.from(`${table}\0${key}\0${value}`));
  const lengths = rows.map((row) => [row.table, row.key, row.value].map((text) => Buffer.byteLength(text)).join(" "));
  const heads = rows.map(({ table, key, value }, at) =>
    Buffer.from(`${lengths[at]} ${rowChecksum(group, table, key, value)}\n`),
  );
  const order = rows
    .map((_, at) => at)
    .sort((one, other) => Buffer.compare(texts[one] as Buffer, texts[other] as Buffer));
  return Buffer.concat(order.flatMap((at) => [heads[at] as Buffer, texts[at] as Buffer]));
}
