/** Checks the bodies of records against `export.schema.json`. */

import { readFileSync } from "node:fs";
import { Ajv2020, type ErrorObject, type ValidateFunction } from "ajv/dist/2020.js";
import { lineProblem } from "../trace/schema.ts";

const checks = new Map<string, ValidateFunction>();

/** Returns null if `body` is valid for a record of this kind in an export of a cluster, otherwise the first error. */
export function bodyProblem(kind: string, body: unknown): string | null {
  if (kind === "line") return lineProblem(body);
  let check = checks.get(kind);
  if (check === undefined) checks.set(kind, (check = compile(kind)));
  const [error] = check(body) ? [] : (check.errors ?? []);
  return error === undefined ? null : `the ${kind} record does not fit the schema: ${sentence(error)}`;
}

function compile(kind: string): ValidateFunction {
  const { $defs } = JSON.parse(readFileSync(new URL("./export.schema.json", import.meta.url), "utf8")) as {
    readonly $defs: object;
  };
  const compiler = new Ajv2020({ discriminator: true, allowUnionTypes: true, validateSchema: false });
  return compiler.compile({ $defs, $ref: `#/$defs/${kind}` });
}

function sentence({ instancePath, keyword, params, message = "is wrong" }: ErrorObject): string {
  const where = instancePath === "" ? "it" : `"${instancePath.slice(1).replaceAll("/", ".")}"`;
  if (keyword !== "additionalProperties") return `${where} ${message}`;
  return `${where} has the unknown field ${JSON.stringify(params["additionalProperty"])}`;
}
