/** Writes the documents that are generated from the tables. Run it with `npm run metrics`. */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { generatedDocuments } from "./documents.ts";

for (const [path, text] of Object.entries(generatedDocuments((path) => readFileSync(path, "utf8")))) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}
