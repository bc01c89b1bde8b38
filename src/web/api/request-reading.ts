/** Turns the query or the body of an HTTP request into the request of a call. */

import { withDefaults } from "../../client/session/any-call.ts";
import type { Field } from "../../transport/generate-schema.ts";
import { type JsonMapping, type JsonObject, invalid, isMessage, scalarOf, unknownName } from "./json-mapping.ts";
import { type WantedPage, wantedPage } from "./list-pages.ts";
import { type Operation, readFieldsOf } from "./operations.ts";

/** A query parameter. The fields of the nested message `read` are parameters at the top level, too. */
export interface Parameter {
  readonly field: Field;
  /** The message that has the field. */
  readonly message: string;
  /** The field of the request that has this message; null: it is the request. */
  readonly parent: string | null;
}

const pageParameters: readonly string[] = ["after", "limit"];

/** Returns the parameters of a GET, without those of pages. */
export function parametersOf(mapping: JsonMapping, { request, paging }: Operation): readonly Parameter[] {
  return readFieldsOf(mapping, request)
    .filter(({ name }) => paging === null || !pageParameters.includes(name))
    .flatMap((field): Parameter[] =>
      isMessage(field)
        ? mapping
            .fieldsOf(field.typeName)
            .map((inner) => ({ field: inner, message: field.typeName, parent: field.name }))
        : [{ field, message: request, parent: null }],
    );
}

export interface ReadRequest {
  readonly request: object;
  readonly page: WantedPage;
}

/** Throws `UserError` if a parameter or a field is unknown, or has a wrong value. */
export function readRequest(
  mapping: JsonMapping,
  operation: Operation,
  query: URLSearchParams,
  body: Buffer,
): ReadRequest {
  const { verb, paging, call } = operation;
  const parameters = verb === "GET" ? parametersOf(mapping, operation) : [];
  const known = [...parameters.map(({ field }) => field.name), ...(paging === null ? [] : pageParameters)];
  for (const name of query.keys()) {
    if (known.includes(name)) continue;
    if (verb === "POST") throw invalid("a POST takes its fields from the body", "Send them as an object in JSON.");
    throw unknownName("parameter", name, known);
  }
  const request = mapping.fromJson(
    operation.request,
    verb === "GET" ? jsonOfQuery(parameters, query) : parseBody(body),
  );
  if (paging === null) return { request: withDefaults(call, request), page: wantedPage() };
  const limit = single(query, "limit");
  const page = wantedPage(single(query, "after"), limit === undefined ? undefined : valueOf("integer", limit));
  // The encoder ignores the fields of `page` that the request message lacks.
  return { request: withDefaults(call, paging.isInParts ? { ...request, ...page } : request), page };
}

function parseBody(body: Buffer): unknown {
  try {
    return body.length === 0 ? {} : JSON.parse(new TextDecoder("utf-8", { fatal: true }).decode(body));
  } catch {
    // The message of the parser would quote the body, which may have a secret.
    throw invalid("the body is not valid JSON in UTF-8", 'Send an object, such as {"name": "web"}.');
  }
}

function jsonOfQuery(parameters: readonly Parameter[], query: URLSearchParams): JsonObject {
  const json: Record<string, unknown> = {};
  for (const { field, parent } of parameters.filter((it) => query.has(it.field.name))) {
    const convert = (text = ""): unknown => valueOf(scalarOf(field).schema.type, text);
    const value = field.repeated ? query.getAll(field.name).map(convert) : convert(single(query, field.name));
    if (parent === null) json[field.name] = value;
    else json[parent] = { ...(json[parent] as object), [field.name]: value };
  }
  return json;
}

function single(query: URLSearchParams, name: string): string | undefined {
  const [text, other] = query.getAll(name);
  if (other !== undefined) throw invalid(`the parameter ${name} is given more than once`);
  return text;
}

/** Converts a query parameter to `type`. An invalid value stays a string, which the later type check refuses. */
function valueOf(type: string, text: string): unknown {
  if (type === "boolean") return text === "true" || (text === "false" ? false : text);
  return type !== "string" && /^\d+(\.\d+)?$/.test(text) ? Number(text) : text;
}

/** The syntax of client ids in the Raft log, but shorter, so that the user's number can be added. */
export const keyPattern = /^[A-Za-z0-9][A-Za-z0-9._:-]{0,49}$/;

/** Returns the request id from the header `Idempotency-Key`. Some clients put quotes around the key. */
export function requestIdOf({ call, path }: Operation, header: string | undefined): string | undefined {
  if (header === undefined || call.kind === "read") return undefined;
  if (call.kind === "once")
    throw invalid(`${path} has no request id, so it cannot be repeated safely`, "Leave out Idempotency-Key.");
  const key = header.replace(/^"(.*)"$/, "$1");
  if (keyPattern.test(key)) return key;
  throw invalid(
    "an Idempotency-Key has 1 to 50 letters, digits and ._:- and begins with a letter or digit",
    "Use a random UUID.",
  );
}
