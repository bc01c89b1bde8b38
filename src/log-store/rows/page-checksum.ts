/**
 * Verifies the checksums of all rows in a page at once: a call for each of a million rows takes longer than reading the
 * bytes. The CRC-32 of a text can be computed from those of its parts (Adler's crc32_combine, zlib/crc32.c). So the
 * function combines the stored checksums of the rows with the few bytes between them, and compares the result with the
 * CRC-32 of the page. Every step is reversible, so a single wrong row always changes the result. That several wrong
 * rows cancel each other out is as unlikely as a wrong row with a matching checksum.
 */

import type { PackedRows } from "../storage.ts";

const polynomial = 0xedb88320;
const powers = 31;

/** For each byte, the CRC register after it. */
const byByte = Int32Array.from({ length: 256 }, (_, byte) => {
  let register = byte;
  for (let bit = 0; bit < 8; bit += 1) register = register & 1 ? (register >>> 1) ^ polynomial : register >>> 1;
  return register;
});

/** The CRC register after 2^power zero bytes: four tables for each power, one for each byte of the register. */
const byZeros = new Int32Array(powers * 1024);
for (let power = 0; power < powers; power += 1) {
  for (let at = 0; at < 1024; at += 1) {
    const register = (at & 255) << ((at >>> 8) << 3);
    byZeros[power * 1024 + at] =
      power === 0
        ? (byByte[register & 255] as number) ^ (register >>> 8)
        : afterZeros(afterZeros(register, power - 1), power - 1);
  }
}

function afterZeros(register: number, power: number): number {
  const at = power * 1024;
  return (
    (byZeros[at + (register & 255)] as number) ^
    (byZeros[at + 256 + ((register >>> 8) & 255)] as number) ^
    (byZeros[at + 512 + ((register >>> 16) & 255)] as number) ^
    (byZeros[at + 768 + (register >>> 24)] as number)
  );
}

/**
 * True when every row matches its checksum. `offsets` and `bytes`: see `PackedRows`. `seed` is the CRC-32 of the prefix
 * that all row checksums include. `whole` is the CRC-32 of all bytes, which end with the last row.
 */
export function rowsMatchChecksums(
  { bytes, offsets }: Pick<PackedRows, "bytes" | "offsets">,
  sums: Uint32Array,
  seed: number,
  whole: number,
): boolean {
  let sum = 0;
  let at = 0;
  for (let row = 0; row < sums.length; row += 1) {
    const begin = offsets[row * 4] as number;
    const length =
      (offsets[row * 4 + 1] as number) + (offsets[row * 4 + 2] as number) + (offsets[row * 4 + 3] as number) + 2;
    let register = ~sum;
    for (; at < begin; at += 1)
      register = (byByte[(register ^ (bytes[at] as number)) & 255] as number) ^ (register >>> 8);
    register = ~register ^ seed;
    for (let rest = length, power = 0; rest > 0; rest >>>= 1, power += 1)
      if (rest & 1) register = afterZeros(register, power);
    sum = register ^ (sums[row] as number);
    at += length;
  }
  return sum >>> 0 === whole;
}
