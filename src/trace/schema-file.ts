import { existsSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { assert } from "../base/assert.ts";

/** Reads the schema. It is in the directory of this file, or in `src/` if the build does not contain it. */
export function readSchema(): object {
  const locations = ["./trace.schema.json", "../../src/trace/trace.schema.json"];
  const found = locations
    .map((location) => fileURLToPath(new URL(location, import.meta.url)))
    .find((path) => existsSync(path));
  assert(found !== undefined, "trace.schema.json is installed with the program");
  return JSON.parse(readFileSync(found, "utf8")) as object;
}
