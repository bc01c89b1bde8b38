/**
 * Validation of trace lines by their JSON Schema. Compiling the schema takes a quarter of the time of a short
 * verification, so the bundles contain the compiled function (`bin/build/bundle.js`).
 */

import { Ajv2020, type CodeOptions, type ValidateFunction } from "ajv/dist/2020.js";
import type { TraceLine } from "./event.ts";
import { readSchema } from "./schema-file.ts";

/** `code` contains options for generating the function as source text with the returned compiler. */
export function compileLineCheck(code: CodeOptions = {}): {
  readonly compiler: Ajv2020;
  readonly check: ValidateFunction<TraceLine>;
} {
  const compiler = new Ajv2020({ discriminator: true, strict: true, strictRequired: false, keywords: ["holds"], code });
  return { compiler, check: compiler.compile<TraceLine>(readSchema()) };
}
