/** `JSON.parse` rounds each number to 53 bits. This gives access to the digits that a file has. */

const stringOrNumber = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g;

/** Parses valid JSON, with the result of `convert` in place of each number. */
export function parseWithNumbers(text: string, convert: (digits: string) => unknown): unknown {
  return JSON.parse(
    text.replace(stringOrNumber, (token) => (token.startsWith('"') ? token : JSON.stringify(convert(token)))),
  );
}

/** Parses JSON, with a `bigint` for each integer that a number cannot hold. */
export function parseExactly(text: string): unknown {
  return JSON.parse(text, (_key, value: unknown, { source = "" }: { readonly source?: string } = {}) =>
    typeof value === "number" && !Number.isSafeInteger(value) && /^-?\d+$/.test(source) ? BigInt(source) : value,
  );
}
