/** Describes the HTTP API as an OpenAPI document. It uses version 3.0, which more generators read than 3.1. */

import { errorCodes } from "../../base/errors.ts";
import type { Field } from "../../transport/generate-schema.ts";
import { type JsonMapping, type JsonObject, isMessage, scalarOf } from "./json-mapping.ts";
import { defaultLimit, largestLimit } from "./list-pages.ts";
import type { Api, Operation } from "./operations.ts";
import { keyPattern, parametersOf } from "./request-reading.ts";
import { withheldValues } from "./withheld.ts";

/** The comments of the proto; see `readComments`. */
type Comments = ReadonlyMap<string, string>;

const streamType = "application/x-ndjson";

const schemaRef = (name: string): JsonObject => ({ $ref: `#/components/schemas/${name}` });
const described = (...texts: readonly (string | undefined)[]): JsonObject =>
  texts.some(Boolean) ? { description: texts.filter(Boolean).join("\n\n") } : {};

export function openApiOf({ mapping, operations }: Api, comments: Comments): JsonObject {
  const services = new Set(operations.map(({ title }) => title.split(".")[0] ?? ""));
  const paths = operations.map((operation) => [
    operation.path,
    { [operation.verb.toLowerCase()]: operationOf(mapping, operation, comments) },
  ]);
  return {
    openapi: "3.0.3",
    info: { title: "blixard", version: "1", description: "Later releases add calls, fields and error codes." },
    servers: [{ url: "/" }],
    security: [{ token: [] }],
    tags: [...services].map((name) => ({ name })),
    paths: Object.fromEntries(paths),
    components: {
      securitySchemes: { token: { type: "http", scheme: "bearer", description: "From `blixard user token --api`." } },
      responses: {
        Refusal: { description: "An error.", content: { "application/json": { schema: schemaRef("Refusal") } } },
      },
      schemas: { ...schemasOf(mapping, operations, comments), Refusal: refusalSchema },
    },
  };
}

function operationOf(mapping: JsonMapping, operation: Operation, comments: Comments): JsonObject {
  const { title, call, verb, role, request, response, paging } = operation;
  const query = (verb === "GET" ? parametersOf(mapping, operation) : []).map(({ field, message }) => ({
    name: field.name,
    in: "query",
    schema: typeOf(field),
    ...described(comments.get(`${message}.${field.name}`)),
  }));
  const body = { required: true, content: { "application/json": { schema: schemaRef(request) } } };
  const answer = call.method.responseStream
    ? {
        description: "One message in each line. If the stream fails, its last line is a Refusal.",
        content: { [streamType]: { schema: schemaRef(response) } },
      }
    : { description: "The answer.", content: { "application/json": { schema: schemaRef(response) } } };
  return {
    operationId: call.service + title.split(".")[1],
    tags: [title.split(".")[0]],
    ...described(comments.get(title), `Needs the role ${role}.`),
    parameters: [
      ...query,
      ...(paging === null ? [] : pageParameters),
      ...(call.kind === "write" ? [keyParameter] : []),
    ],
    ...(verb === "POST" && { requestBody: body }),
    // No `default` response, because code generators would treat it as another kind of success.
    responses: { 200: answer, "4XX": refusal, "5XX": refusal },
  };
}

const refusal = { $ref: "#/components/responses/Refusal" };

const pageParameters = [
  { name: "after", in: "query", description: "`next` of the page before.", schema: { type: "string" } },
  {
    name: "limit",
    in: "query",
    description: "Most items in the page.",
    schema: { type: "integer", minimum: 1, maximum: largestLimit, default: defaultLimit },
  },
];

const keyParameter = {
  name: "Idempotency-Key",
  in: "header",
  schema: { type: "string", pattern: keyPattern.source },
  description: "The request id. Another request with it gets the first answer, and changes nothing.",
};

const textOrNull = { type: "string", nullable: true };
const refusalSchema = {
  type: "object",
  required: ["error"],
  properties: {
    error: {
      type: "object",
      required: ["code", "message", "node", "group", "leader", "next", "retrySafe"],
      properties: {
        // No enum, because clients that check it would fail on a new code.
        code: { type: "string", description: `One of ${errorCodes.join(", ")}.` },
        message: { type: "string" },
        node: textOrNull,
        group: textOrNull,
        leader: textOrNull,
        next: { ...textOrNull, description: "What to do." },
        retrySafe: { type: "boolean", description: "The same request can be sent again, with its Idempotency-Key." },
      },
    },
  },
};

function typeOf(field: Field): JsonObject {
  const one = isMessage(field) ? schemaRef(field.typeName) : scalarOf(field).schema;
  return field.repeated ? { type: "array", items: one } : one;
}

/** Returns these messages, and all that they contain. */
function reachedFrom(mapping: JsonMapping, roots: readonly string[]): ReadonlySet<string> {
  const reached = new Set(roots);
  for (const name of reached) for (const field of mapping.fieldsOf(name).filter(isMessage)) reached.add(field.typeName);
  return reached;
}

function schemasOf(mapping: JsonMapping, operations: readonly Operation[], comments: Comments): JsonObject {
  const bodies = operations.filter(({ verb }) => verb === "POST").map(({ request }) => request);
  const [sent, received] = [bodies, operations.map(({ response }) => response)].map((it) => reachedFrom(mapping, it));
  const schemaOf = (name: string): JsonObject => {
    const paging = operations.find(({ response }) => response === name)?.paging ?? null;
    const fields = mapping.fieldsOf(name).filter((field) => paging?.isInParts !== true || field.name !== "truncated");
    const properties = Object.fromEntries(fields.map((field) => [field.name, propertyOf(name, field, comments)]));
    const next = { type: "string", description: "The parameter `after` for the next page. The last page has none." };
    // An answer always has these fields. A request may omit any, and so may an answer that names them as hidden.
    const required =
      sent?.has(name) || "hidden" in properties ? [] : fields.filter(isAlwaysPresent).map((field) => field.name);
    return {
      type: "object",
      ...described(comments.get(name)),
      properties: paging === null ? properties : { ...properties, next },
      ...(required.length > 0 && { required }),
    };
  };
  const names = [...new Set([...(sent ?? []), ...(received ?? [])])].sort();
  return Object.fromEntries(names.map((name) => [name, schemaOf(name)]));
}

function isAlwaysPresent(field: Field): boolean {
  return field.repeated || !(field.optional || isMessage(field) || field.oneof !== undefined);
}

function propertyOf(message: string, field: Field, comments: Comments): JsonObject {
  const name = `${message}.${field.name}`;
  const rule = withheldValues[name];
  const description = described(
    comments.get(name),
    field.oneof && `At most one ${field.oneof} may be given.`,
    rule && `Requests may not ${rule.values === undefined ? "set this field" : `give ${rule.values.join(" or ")}`}.`,
  );
  const type = typeOf(field);
  // OpenAPI 3.0 allows no siblings of `$ref`, so wrap it in `allOf`.
  return "$ref" in type && "description" in description
    ? { allOf: [type], ...description }
    : { ...type, ...description };
}
