#!/usr/bin/env node
// Runs the command line directly from its sources, for development. No build is needed.
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { register } from "tsx/esm/api";

register();
(await import("../src/transport/generate.ts")).writeMessages();
const { runProgram } = await import("../src/cli/program/program.ts");
process.exit(await runProgram(process.argv.slice(2), dirname(dirname(fileURLToPath(import.meta.url)))));
