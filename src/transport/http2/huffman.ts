/** Decoder for the Huffman code of header texts (RFC 7541, 5.2 and appendix B). */

import { Http2Error, errorCode } from "./frames.ts";

/**
 * Bytes by the length of their code in bits. The code is canonical: codes count up, first by length, then by byte, so
 * the lengths define all codes. 256 is the end-of-string symbol, which may only appear truncated, as padding.
 */
const bytesByLength: Readonly<Record<number, string>> = {
  5: "48-50 97 99 101 105 111 115 116",
  6: "32 37 45-47 51-57 61 65 95 98 100 102-104 108-110 112 114 117",
  7: "58 66-87 89 106 107 113 118-122",
  8: "38 42 44 59 88 90",
  10: "33 34 40 41 63",
  11: "39 43 124",
  12: "35 62",
  13: "0 36 64 91 93 126",
  14: "94 125",
  15: "60 96 123",
  19: "92 195 208",
  20: "128 130 131 162 184 194 224 226",
  21: "153 161 167 172 176 177 179 209 216 217 227 229 230",
  22: "129 132-134 136 146 154 156 160 163 164 169 170 173 178 181 185-187 189 190 196 198 228 232 233",
  23: "1 135 137-141 143 147 149-152 155 157 158 165 166 168 174 175 180 182 183 188 191 197 231 239",
  24: "9 142 144 145 148 159 171 206 215 225 236 237",
  25: "199 207 234 235",
  26: "192 193 200-202 205 210 213 218 219 238 240 242 243 255",
  27: "203 204 211 212 214 221-223 241 244-248 250-254",
  28: "2-8 11 12 14-21 23-31 127 220 249",
  30: "10 13 22 256",
};
const endOfText = 256;

/**
 * Builds the code as a binary tree. `tree[node * 2 + bit]` is the next node, or the complement of a byte (negative). 0
 * means not set, since no edge leads back to the root.
 */
function makeTree(): Int16Array {
  const tree = new Int16Array(2 * 257);
  let nodes = 1;
  let code = 0;
  let length = 0;
  const emit = (byte: number): void => {
    let node = 0;
    for (let bit = length - 1; bit > 0; bit--) {
      const at = node * 2 + ((code >>> bit) & 1);
      if (tree[at] === 0) tree[at] = nodes++;
      node = tree[at] as number;
    }
    tree[node * 2 + (code & 1)] = ~byte;
    code += 1;
  };
  for (const [bits, ranges] of Object.entries(bytesByLength)) {
    code <<= Number(bits) - length;
    length = Number(bits);
    for (const range of ranges.split(" ")) {
      const [first, last = first] = range.split("-").map(Number) as [number, number?];
      for (let byte = first; byte <= last; byte++) emit(byte);
    }
  }
  return tree;
}

const tree = makeTree();
/** Length of the shortest code, in bits. */
const shortestCode = 5;

/** Decodes a text. Throws `Http2Error` if the encoding is invalid. */
export function decodeHuffman(bytes: Buffer, from: number, end: number): string {
  const text = Buffer.allocUnsafe(Math.floor(((end - from) * 8) / shortestCode));
  let length = 0;
  let node = 0;
  let bits = 0;
  let allOnes = true;
  for (let at = from; at < end; at++) {
    const byte = bytes[at] as number;
    for (let shift = 7; shift >= 0; shift--) {
      const bit = (byte >>> shift) & 1;
      const next = tree[node * 2 + bit] as number;
      bits += 1;
      allOnes &&= bit === 1;
      if (next >= 0) {
        node = next;
        continue;
      }
      if (~next === endOfText) throw new Http2Error(errorCode.compression, "a header text contains the end symbol");
      text[length++] = ~next;
      node = 0;
      bits = 0;
      allOnes = true;
    }
  }
  if (bits > 7 || !allOnes) throw new Http2Error(errorCode.compression, "a header text is cut short");
  return text.toString("latin1", 0, length);
}
