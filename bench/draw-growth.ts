/** Draws the charts of `bench/growth/*.json` again: `npm run bench -- draw-growth [DIRECTORY]`. */

import { fileURLToPath } from "node:url";
import { drawFigures } from "./growth-files.ts";

drawFigures(process.argv[2] ?? fileURLToPath(new URL("growth", import.meta.url)));
