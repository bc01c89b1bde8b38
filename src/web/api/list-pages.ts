/** Gives all lists the same pages, whether the daemon answers them in parts or at once. */

import type { Field } from "../../transport/generate-schema.ts";
import { type JsonMapping, type JsonObject, invalid, isMessage, scalarOf } from "./json-mapping.ts";

export const defaultLimit = 500;
export const largestLimit = 1_000;

export interface Paging {
  /** The field of the answer that has the items. */
  readonly items: string;
  /** The field of an item by which they are sorted. */
  readonly key: string;
  /** The daemon takes `after`, and says with `truncated` that it has more. */
  readonly isInParts: boolean;
}

export interface WantedPage {
  readonly after: string;
  readonly limit: number;
}

/** Returns how the answer of a call is divided; null if it is no list. */
export function pagingOf(mapping: JsonMapping, request: string, response: string): Paging | null {
  const has = (message: string, name: string): boolean => mapping.fieldsOf(message).some((it) => it.name === name);
  const isInParts = has(request, "after") && has(response, "truncated");
  const lists = mapping.fieldsOf(response).filter((field) => field.repeated && isMessage(field));
  // In a paged answer, the items are the last list. For example, the schedules precede the backups.
  const items = isInParts ? lists.at(-1) : lists[0];
  if (items === undefined || !/List[A-Z]/.test(response)) return null;
  const texts = mapping.fieldsOf(items.typeName).filter(isText);
  const key = texts.find(({ name }) => name === "key" || name === "name") ?? texts[0];
  return key === undefined ? null : { items: items.name, key: key.name, isInParts };
}

const isText = (field: Field): boolean =>
  !field.repeated && !isMessage(field) && scalarOf(field).schema.type === "string";

export function wantedPage(after: unknown = "", limit: unknown = defaultLimit): WantedPage {
  if (typeof after !== "string") throw invalid("after must be a text", "Give `next` of the page before.");
  if (typeof limit !== "number" || !Number.isInteger(limit) || limit < 1 || limit > largestLimit)
    throw invalid(`limit must be a whole number from 1 to ${largestLimit}`);
  return { after, limit };
}

/**
 * Cuts a page out of an answer. Unless it is the last one, it has `next`. Items with the same key, such as the copies
 * of a disk, stay together, because the next page begins after that key.
 */
export function pageOf(
  { items, key, isInParts }: Paging,
  answer: JsonObject,
  { after, limit }: WantedPage,
): JsonObject {
  const keyOf = (item: JsonObject | undefined): string => String(item?.[key]);
  const all = answer[items] as readonly JsonObject[];
  const rest = isInParts
    ? all
    : all
        .filter((item) => after === "" || keyOf(item) > after)
        .sort((one, other) => Number(keyOf(one) > keyOf(other)) - Number(keyOf(one) < keyOf(other)));
  let end = Math.min(limit, rest.length);
  while (end < rest.length && keyOf(rest[end]) === keyOf(rest[end - 1])) end += 1;
  const { truncated, ...others } = answer;
  const hasMore = end < rest.length || (isInParts && truncated === true && end > 0);
  return {
    ...(isInParts ? others : answer),
    [items]: rest.slice(0, end),
    ...(hasMore && { next: keyOf(rest[end - 1]) }),
  };
}
