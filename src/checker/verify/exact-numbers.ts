/** `JSON.parse` rounds each number to 53 bits. This gives access to the digits that a file has. */

const stringOrNumber = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g;

/** Parses valid JSON, with the result of `convert` in place of each number. */
export function parseWithNumbers(text: string, convert: (digits: string) => unknown): unknown {
  return JSON.parse(
    text.replace(stringOrNumber, (token) => (token.startsWith('"') ? token : JSON.stringify(convert(token)))),
  );
}
