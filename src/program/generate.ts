/** Writes the pages of all commands and of the provider. Run it with `npm run commands`. */

import { writeFileSync } from "node:fs";
import { providerReference } from "../provider/reference.ts";
import { commandReference } from "./command-reference.ts";

writeFileSync("docs/reference/commands.md", await commandReference());
writeFileSync("docs/reference/provider.md", providerReference());
