/** Makes invalid commands from valid ones: a field is missing, unknown, or has a wrong value. */

type Json = null | boolean | number | string | readonly Json[] | { readonly [field: string]: Json };

const long = "a".repeat(5_000);
const wrongValues: readonly Json[] = [
  null,
  true,
  -1,
  0,
  1.5,
  2 ** 53,
  "",
  "a/",
  "/a//b",
  "/a/",
  "/\u0001",
  "/\ud800",
  "\0",
  "-",
  "Ä",
  "a b",
  "a=b=c",
  "a".repeat(64),
  long,
  `/${long}`,
  "x",
  "/x",
  {},
  [],
];

/** Yields versions of `value` with one mistake each. */
export function* damaged(value: Json, name = ""): Generator<Json> {
  yield* wrongValues;
  if (name === "value") yield "v".repeat(512 * 1_024 + 1);
  if (typeof value !== "object" || value === null) return;
  if (Array.isArray(value)) {
    const items = value as readonly Json[];
    yield [...items, ...items];
    yield Array.from({ length: 1_025 }, () => items[0] ?? "a=b");
    for (const [index, item] of items.entries()) for (const wrong of damaged(item)) yield items.with(index, wrong);
    return;
  }
  const fields = value as { readonly [field: string]: Json };
  yield { ...fields, extra: 1 };
  for (const [name, item] of Object.entries(fields)) {
    const { [name]: _, ...others } = fields;
    yield others;
    // The field keeps its position, because only the first mistake is reported.
    for (const wrong of damaged(item, name))
      yield Object.fromEntries(Object.entries(fields).map(([field, was]) => [field, field === name ? wrong : was]));
  }
}

/** Yields versions of a payload that are truncated or have one changed byte. */
export function* damagedBytes(payload: Uint8Array): Generator<Uint8Array> {
  for (let end = 0; end < payload.length; end += 1) yield payload.slice(0, end);
  for (const [index, byte] of payload.entries())
    for (const other of [0, 0x7f, 0xff, byte ^ 1]) yield Uint8Array.from(payload).fill(other, index, index + 1);
}
