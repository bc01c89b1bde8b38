/**
 * Checksums of stored data. SQLite has none for its pages, and its integrity check finds only 7 % of flipped bits. Each
 * row has a CRC-32, which finds every single flipped bit and every burst of up to 32 bits. The runs of entries in a log
 * of format 1 are chained: each checksum includes the previous one.
 */

import { crc32 } from "node:zlib";

/** Checksum of a record that is stored as text. It includes `name`, so a record in the wrong place is detected. */
export function recordChecksum(name: string, value: string): number {
  return crc32(`${name}\0${value}`);
}

/** Checksum of a row of the replicated state. */
export function rowChecksum(group: string, table: string, key: string, value: string): number {
  return crc32(`${group}\0${table}\0${key}\0${value}`);
}

/**
 * The checksums of a group's rows are added up modulo this number. Together with the number of rows this detects
 * missing rows.
 */
export const rowSumModulus = 2 ** 48;
