/**
 * Mistakes in the source text of the shells, and of decisions that have no hook for a planted bug. The simulator is
 * bundled with the changed file, so a check can find the mistake only if the simulator really runs the code of the
 * daemon.
 */

import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { build } from "esbuild";
import type { run } from "./planted-conditions.ts";

export interface SourceMistake {
  /** Path below `src`. */
  readonly file: string;
  /** Text that stands in the file exactly once. */
  readonly right: string;
  readonly wrong: string;
  /** One of these checks must detect the mistake. */
  readonly caughtBy: readonly string[];
}

export const sourceMistakes: Readonly<Record<string, SourceMistake>> = {
  "message-sent-before-its-lines": {
    file: "core/loops/loop.ts",
    right: "if (messages.length > 0) this.#options.trace.flush();",
    wrong: "",
    caughtBy: ["HandleAppendEntriesRequest", "HandleAppendEntriesResponse"],
  },
  "write-begun-before-its-lines": {
    file: "core/loops/loop.ts",
    right: "this.#options.trace.flush();\n    this.#options.storage.write(",
    wrong: "this.#options.storage.write(",
    caughtBy: ["Restart", "RestoreRows"],
  },
  "answer-given-to-another-request": {
    file: "core/loops/attempts.ts",
    right: "this.#open.remove(output.id)",
    wrong: "this.#open.remove(this.#open.all().at(-1)?.id ?? 0)",
    caughtBy: ["linearizability"],
  },
  "read-not-passed-to-the-core": {
    file: "core/loops/attempts.ts",
    right: 'this.#loop.handle(this.#group, { kind: "read", ids });',
    wrong: 'for (const id of ids) this.settle({ kind: "readable", id, index: 0 });',
    caughtBy: ["linearizability"],
  },
  "refused-renewal-taken-for-granted": {
    file: "core/loops/lease-loop.ts",
    right: '"renew-answered", question, isGranted }',
    wrong: '"renew-answered", question, isGranted: true }',
    caughtBy: ["SetDeadline", "two owners", "AtMostOneOwnerRunning", "HoldLease"],
  },
  "watchdog-given-a-later-deadline": {
    file: "core/loops/lease-loop.ts",
    right: "vms.renew(effect.untilMs)",
    wrong: "vms.renew(effect.untilMs + 60_000)",
    caughtBy: ["SetDeadline"],
  },
  "line-written-after-its-action": {
    file: "core/loops/executor.ts",
    right: "return trace(effect.step);",
    wrong: "return void this.#ports.timers.after(20, () => trace(effect.step));",
    caughtBy: ["Apply", "AdoptVm", "ClientRequest"],
  },
  "lease-not-asked-before-a-launch": {
    file: "core/loops/executor.ts",
    right: "mayRun: mayRun()",
    wrong: "mayRun: true",
    caughtBy: ["LaunchVm", "ReportVm"],
  },
  "address-given-twice": {
    file: "core/state-machine/decisions/vms/vm-addresses.ts",
    right: "if (other === undefined) continue;",
    wrong: "if (other === undefined || state.vms.get(other)?.desired === 'stopped') continue;",
    caughtBy: ["AddressesAreUnique"],
  },
  "address-lost-by-a-change": {
    file: "core/state-machine/decisions/vms/vm-patch.ts",
    right: "withAddresses(state, asked, vm)",
    wrong: "withAddresses(state, { ...asked, nics: asked.nics?.map(({ network }) => ({ network })) })",
    caughtBy: ["Apply"],
  },
  "port-given-twice": {
    file: "core/state-machine/state/views.ts",
    right: "portNic(spec) === undefined ? holders(vm) : [everyNode]",
    wrong: "portNic(spec) === undefined ? holders(vm) : []",
    caughtBy: ["PortsAreUnique"],
  },
  "worker-left-out-of-a-network": {
    file: "core/worker/networks.ts",
    right: "peers: members.filter((member) => member !== self)",
    wrong: "peers: members.filter((member) => member.node > node)",
    caughtBy: ["networks"],
  },
};

const root = fileURLToPath(new URL("../../..", import.meta.url));
const loaded = new Map<SourceMistake, Promise<typeof run>>();

/** Returns `run` of a simulator that contains the mistake. */
export function runWith(mistake: SourceMistake): Promise<typeof run> {
  const known =
    loaded.get(mistake) ??
    bundled<{ run: typeof run }>("test/proofs/simulation/planted-conditions.ts", mistake).then((module) => module.run);
  loaded.set(mistake, known);
  return known;
}

function changedSource({ file, right, wrong }: SourceMistake): [path: string, text: string] {
  const path = join(root, "src", file);
  const parts = readFileSync(path, "utf8").split(right);
  if (parts.length !== 2) throw new Error(`src/${file} must contain this text exactly once: ${right}`);
  return [path, parts.join(wrong)];
}

/** Returns the module at this path below the root, as a bundle. A bundle also runs faster than the sources. */
export function bundled<Module>(entry: string, mistake?: SourceMistake): Promise<Module> {
  return bundledWith(entry, new Map(mistake === undefined ? [] : [changedSource(mistake)]));
}

/** Does the same as `bundled`, with other texts for the files at these absolute paths. */
export async function bundledWith<Module>(entry: string, texts: ReadonlyMap<string, string>): Promise<Module> {
  const changed = ({ path }: { path: string }) =>
    texts.has(path) ? ({ contents: texts.get(path)!, loader: "ts" } as const) : null;
  // Below `node_modules`, the bundle finds the packages that it imports.
  const cache = join(root, "node_modules/.cache");
  mkdirSync(cache, { recursive: true });
  const directory = mkdtempSync(join(cache, "blixard-planted-"));
  const outfile = join(directory, "simulator.mjs");
  try {
    await build({
      entryPoints: [join(root, entry)],
      outfile,
      bundle: true,
      platform: "node",
      format: "esm",
      packages: "external",
      target: "node26",
      logLevel: "error",
      plugins: [
        {
          name: "mistake",
          setup: (bundler) => bundler.onLoad({ filter: /\.ts$/ }, changed),
        },
      ],
    });
    return (await import(pathToFileURL(outfile).href)) as Module;
  } finally {
    rmSync(directory, { recursive: true });
  }
}
