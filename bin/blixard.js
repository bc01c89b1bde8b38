#!/bin/sh
":" //; if [ "$1 $2" = "node start" ]; then export GLIBC_TUNABLES="${GLIBC_TUNABLES:-glibc.malloc.hugetlb=1:glibc.malloc.arena_max=1:glibc.malloc.mmap_threshold=2000000:glibc.malloc.trim_threshold=8388608}"; exec node --v8-pool-size=1 --min-semi-space-size=2 "$0" "$@"; fi; exec node "$0" "$@"
// The shell runs the line above, which starts Node. For Node, the same line is a string and a comment. A daemon needs
// these options, which cannot be set after the start of the process:
// - One helper thread for V8 instead of four. Otherwise, when all of them compile, everything else on the machine waits
//   for a processor, including the writes of the cluster.
// - The space for young objects starts with 2 MiB per half and keeps this size (src/node/host/v8-flags.ts).
// - All threads share one malloc arena. With separate arenas, each thread would keep some unused megabytes.
// - The heap of malloc uses huge pages, which a large state fills. On a virtual machine, the first access to a page
//   costs more than all other work with its 4 KiB.
// - Allocations of 2 MB or more have their own mapping. It is returned to the system as a whole and begins at a huge
//   page (src/base/entry-memory.ts).
//
// The program is one bundle. V8's code cache is used if this version of Node made it. Both reduce the time that a
// command or the start of a daemon takes: see bin/bundle.js.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { setFlagsFromString } from "node:v8";
import { Script } from "node:vm";

// The space for young objects has its size. V8 accepts code caches only with the flags with which they were made, and
// those of the modules of Node.js were made with the default: compiling these modules would take 25 ms.
setFlagsFromString("--min-semi-space-size=0");

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const dist = join(root, "dist");
const argv = process.argv.slice(2);

function readIfThere(file, encoding) {
  try {
    return readFileSync(file, encoding);
  } catch {
    return undefined;
  }
}

/** Returns the name of the bundle for a command: see bin/bundle.js. */
function kindOf([first, second]) {
  if (first === "node" && second === "start") return "daemon";
  return first === "verify" ? "verify" : "commands";
}

const kind = kindOf(argv);
const path = join(dist, `${kind}.cjs`);
// The bundle contains only ASCII, so the faster Latin-1 decoding is safe.
const source = readIfThere(path, "latin1");
if (source === undefined) {
  process.stderr.write("error: blixard is not built\n  next   Run `node bin/setup.js` in its directory.\n  code   FAILED\n");
  process.exit(1);
}
const script = new Script(source, { filename: path, cachedData: readIfThere(join(dist, `${kind}.cache`)) });
const module = { exports: {} };
const importModule = (name) => import(new URL(`../dist/${name}`, import.meta.url).href);
script.runInThisContext()(module.exports, createRequire(path), module, path, dist, importModule);
process.exit(await module.exports.runProgram(argv, root));
