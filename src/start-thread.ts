import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { Worker, type WorkerOptions } from "node:worker_threads";

/**
 * Starts a thread with the module `name` in the directory of the calling module, whose `import.meta.url` is `beside`.
 * When running from the sources, the thread first loads `tsx` to run TypeScript.
 */
export function startThreadBeside(beside: string, name: string, options: WorkerOptions): Worker {
  if (!beside.endsWith(".ts")) return new Worker(new URL(`./${name}.js`, beside), options);
  const runner = pathToFileURL(
    join(dirname(createRequire(beside).resolve("tsx/package.json")), "dist/esm/api/index.mjs"),
  ).href;
  const thread = new URL(`./${name}.ts`, beside).href;
  return new Worker(
    `import(${JSON.stringify(runner)}).then(({ register }) => { register(); return import(${JSON.stringify(thread)}); })`,
    { ...options, eval: true },
  );
}
