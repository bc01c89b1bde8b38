/** The proto as data, for the HTTP API. Parsing it takes longer than a whole command, so no command imports this. */

import { readFileSync } from "node:fs";
import { type Schema, readSchema } from "../../transport/generate-schema.ts";
import { protoPath } from "../../transport/wire.ts";

export function readProto(): { readonly schema: Schema; readonly text: string } {
  return { schema: readSchema(), text: readFileSync(protoPath, "utf8") };
}
