#!/bin/sh
":" //; if [ "$1 $2" = "node start" ]; then UV_THREADPOOL_SIZE=${UV_THREADPOOL_SIZE:-64} exec node --v8-pool-size=1 "$0" "$@"; fi; exec node "$0" "$@"
// The shell runs the line above, which starts Node. For Node, the same line is a string and a comment. A daemon gets
// one helper thread for V8 instead of four. Otherwise, when all of them compile, everything else on the machine waits
// for a processor, including the writes of the cluster. This is an option of Node. With an option of V8, such as a size
// of the heap, V8 would reject the code caches of the bundle and of Node's own modules.
//
// A daemon also gets 64 threads for files instead of four. Each call to a storage pool that hangs keeps one of them,
// and the log and the leases need the others.
//
// The program is one bundle. V8's code cache is used if this version of Node made it. Both reduce the time that a
// command or the start of a daemon takes: see bin/build/bundle.js.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { Script } from "node:vm";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const dist = join(root, "dist");
const argv = process.argv.slice(2);

if (Number.parseInt(process.versions.node, 10) < 26) {
  const what = `Node.js ${process.versions.node} is too old: blixard needs 26 or newer`;
  process.stderr.write(`error: ${what}\n  next   Install it, or use the Debian package.\n  code   FAILED\n`);
  process.exit(1);
}

function readIfThere(file, encoding) {
  try {
    return readFileSync(file, encoding);
  } catch {
    return undefined;
  }
}

/** Returns the name of the bundle for a command: see bin/build/bundle.js. */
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
