/** Writes the registry, and the pages of all commands and of the provider. Run it with `npm run commands`. */

import { writeFileSync } from "node:fs";
import { registrySource } from "./registry-source.ts";

writeFileSync("src/cli/program/registry.ts", registrySource("src/cli/commands"));

// These modules load the registry, so they must not be imported before it is written.
const { commandReference } = await import("./command-reference.ts");
const { providerReference } = await import("../provider/reference.ts");
writeFileSync("docs/reference/commands.md", await commandReference());
writeFileSync("docs/reference/provider.md", providerReference());
