import { readFileSync } from "node:fs";
import { Ajv2020, type ValidateFunction } from "ajv/dist/2020.js";

const schemaIn = (path: string): object => JSON.parse(readFileSync(new URL(path, import.meta.url), "utf8")) as object;
let check: ValidateFunction | undefined;

/** Returns the lines that do not fit the published schemas, for a validator that knows none of blixard's keywords. */
export function linesOutsideSchema(text: string): readonly string[] {
  check ??= new Ajv2020({ strict: false })
    .addSchema(schemaIn("../../../src/trace/trace.schema.json"))
    .compile(schemaIn("../../../src/audit/export.schema.json"));
  return text
    .trimEnd()
    .split("\n")
    .filter((line) => check?.(JSON.parse(line)) !== true);
}
