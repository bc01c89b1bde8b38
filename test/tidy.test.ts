/** Checks the rules of docs/internals/architecture.md. */

import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { slowTests, tiers } from "./tiers.ts";

const root = resolve(dirname(fileURLToPath(import.meta.url)), "..");
const src = join(root, "src");

function filesBelow(directory: string, ending: string): readonly string[] {
  return readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(ending))
    .map((path) => join(directory, path))
    .sort();
}

const sources = [...filesBelow(src, ".ts"), ...filesBelow(src, ".tsx")].map((path) => ({
  path: relative(src, path),
  text: readFileSync(path, "utf8"),
}));
const handwritten = sources.filter(({ path }) => !path.endsWith(".generated.ts"));

/** The records, values and texts of the cluster. They load no state, so all but the generic folders may use them. */
const isVocabulary = (path: string): boolean => /^core\/state-machine\/(?:model|texts)\//.test(path);
const genericFolders = ["core/raft", "log-store", "trace", "checker/tla", "checker/verify"];

const pureFolders = ["core", "checker/tla"];

/** The client, and what stands on it beside the command line or below it. */
const withoutCommandLine = ["client", "client/backup", "client/settings", "client/importers", "client/apply", "web"];

/** The allowed dependencies of each folder: `uses` for any import, `types` for imports of types only. */
const folderRules: Readonly<Record<string, { uses: readonly string[]; types: readonly string[] }>> = {
  base: { uses: [], types: [] },
  "base/os": { uses: [], types: [] },
  "monitoring/metrics": { uses: [], types: [] },
  "core/raft": { uses: [], types: [] },
  "core/state-machine": { uses: [], types: ["core/raft"] },
  "checker/tla": { uses: [], types: [] },
  "core/retention": { uses: [], types: ["core/state-machine"] },
  "monitoring/usage": { uses: [], types: ["core/state-machine"] },
  "monitoring/event-log": { uses: ["core/state-machine"], types: [] },
  "monitoring/notify": { uses: [], types: ["core/state-machine"] },
  "core/worker": { uses: ["core/state-machine"], types: ["core/raft", "trace"] },
  "core/member": { uses: ["core/raft", "core/state-machine"], types: ["log-store", "trace"] },
  "core/loops": {
    uses: ["core/raft", "core/state-machine", "core/worker", "core/member", "core/retention"],
    types: ["log-store", "trace", "transport"],
  },
  "log-store": { uses: [], types: ["core/raft"] },
  trace: { uses: [], types: ["core/raft"] },
  transport: { uses: [], types: ["core/raft", "core/state-machine", "log-store"] },
  drivers: { uses: [], types: ["core/state-machine", "monitoring/usage"] },
  "checker/verify": { uses: ["checker/tla", "trace"], types: [] },
  sim: {
    uses: [
      "core/raft",
      "core/state-machine",
      "core/worker",
      "core/member",
      "core/loops",
      "trace",
      "log-store",
      "core/retention",
    ],
    types: ["transport"],
  },
  daemon: {
    uses: [
      "audit",
      "core/raft",
      "core/state-machine",
      "core/worker",
      "core/member",
      "core/loops",
      "log-store",
      "transport",
      "drivers",
      "trace",
      "monitoring/metrics",
      "core/retention",
      "monitoring/notify",
      "monitoring/usage",
      "monitoring/event-log",
    ],
    types: [],
  },
  client: { uses: ["transport", "core/retention", "monitoring/usage"], types: ["core/state-machine", "daemon"] },
  "client/backup": {
    uses: ["client", "core/retention", "transport", "drivers"],
    types: ["core/state-machine", "daemon"],
  },
  "client/settings": {
    uses: ["client", "client/backup", "core/retention"],
    types: ["core/state-machine", "transport"],
  },
  "client/importers": {
    uses: ["client", "client/backup", "client/settings"],
    types: ["core/state-machine", "transport"],
  },
  "client/apply": {
    uses: ["client", "client/backup", "client/settings", "client/importers", "core/retention"],
    types: ["core/state-machine", "daemon", "transport"],
  },
  web: {
    uses: ["client", "client/backup", "client/settings", "client/importers", "trace", "monitoring/usage"],
    types: ["core/state-machine", "daemon", "transport"],
  },
  cli: {
    uses: [
      "client",
      "client/backup",
      "client/settings",
      "client/importers",
      "client/apply",
      "transport",
      "monitoring/metrics",
      "core/retention",
      "monitoring/usage",
    ],
    types: ["core/state-machine", "daemon"],
  },
  audit: { uses: ["trace", "transport", "checker/verify", "checker/tla", "monitoring/event-log"], types: [] },
  "cli/checks": {
    uses: [
      "cli",
      "client",
      "client/backup",
      "client/settings",
      "checker/verify",
      "sim",
      "trace",
      "audit",
      "checker/tla",
      "web",
    ],
    types: ["core/state-machine", "transport"],
  },
  "cli/commands": {
    uses: [...withoutCommandLine, "cli", "cli/checks", "checker/verify", "sim", "daemon", "trace", "transport"],
    types: ["core/state-machine"],
  },
  "cli/provider": {
    uses: ["cli", "client", "cli/commands", "client/settings", "client/importers", "client/backup", "transport"],
    types: ["core/state-machine", "daemon"],
  },
  "cli/program": { uses: ["cli", "client", "client/settings", "cli/commands", "cli/provider"], types: [] },
};

/**
 * Folders within a folder, the lowest layer first. Code may use only its own layer and lower ones; "" stands for the
 * files directly in the folder.
 */
const layers: Readonly<Record<string, readonly string[]>> = {
  "core/state-machine": ["texts", "model", "tables", "state", "decisions", ""],
  "core/worker": ["", "lease", "duties", "vms"],
  daemon: ["host", "metrics", "requests", "worker", "leases", "membership", "traces", "web", "shards", "services", ""],
  cli: ["flags", "terminal", "session", "views", "work", "demo"],
  sim: ["world", "disk", "node", "upgrade", "faults", "clients", "shards", "", "planted"],
  "log-store": ["disk", "log", "rows", ""],
  "checker/tla": ["values", "parse", "compile", "builtins", "generate", "search", ""],
  "checker/verify": ["history", "objects", "", "report", "follow", "foreign", "model"],
  drivers: ["disks/permits", "images", "", "disks/pools", "network", "qemu", "ceph"],
  web: ["", "timeline", "views", "api", "server", "page"],
};

/** Folders that only sort the layer "" by topic. */
const topics: Readonly<Record<string, readonly string[]>> = {
  "checker/verify": ["checkpoints", "explanations", "gaps", "tlc"],
  drivers: ["confinement", "guests", "supervision", "disks/copies", "disks/snapshots", "disks/volumes"],
};

const innerFoldersOf = (folder: string) => [...(layers[folder] ?? []), ...(topics[folder] ?? [])];

/**
 * Folders whose files may import each other in a cycle. Expressions contain expressions, so the first two recurse. In
 * the others, parts name the type of what owns them; the linter refuses cycles of values there.
 */
const areasWithCycles = ["checker/tla/parse/", "checker/tla/compile/", "core/state-machine/state/", "daemon/", "sim/"];

/** Files from which a process, a thread, a web page or a generator starts, and the client for programs. */
const entryPoint =
  /(?:program|-thread|process-guest|program-runner|generate|client\/client|page\/(?:page|console|screen)|\.d)\.tsx?$/;

interface Import {
  readonly from: string;
  readonly to: string;
  readonly typeOnly: boolean;
}

/**
 * Returns the relative imports, with paths below `src`. If all imported names are types, it counts as an import of
 * types.
 */
function importsOf({ path, text }: { path: string; text: string }): readonly Import[] {
  const found: Import[] = [];
  const pattern =
    /(?:import|export)\s+(type\s+)?([^;"']*?)\s*from\s*["'](\.[^"']+)["']|import\s*\(\s*["'](\.[^"']+)["']\s*\)|import\s*["'](\.[^"']+)["']/g;
  for (const [, type, names = "", target, dynamic, bare] of text.matchAll(pattern)) {
    const to = relative(src, resolve(src, dirname(path), target ?? dynamic ?? bare ?? ""));
    const list = /^\{(.*)\}$/s.exec(names.trim())?.[1];
    const allTypes =
      list !== undefined && list.split(",").every((name) => name.trim() === "" || name.trim().startsWith("type "));
    found.push({ from: path, to, typeOnly: type !== undefined || allTypes });
  }
  return found;
}

const imports = sources.flatMap(importsOf);

/** Returns these files and all that they import, also through others and for types. */
function reachedFrom(files: readonly string[]): ReadonlySet<string> {
  const reached = new Set(files);
  for (const path of reached) for (const { to } of imports.filter(({ from }) => from === path)) reached.add(to);
  return reached;
}

/** Returns the innermost folder with rules that contains the file, or else its folder in `src`. */
function folderOf(path: string): string {
  const [first = "", second = ""] = path.split("/").slice(0, -1);
  return `${first}/${second}` in folderRules ? `${first}/${second}` : first;
}

describe("folders", () => {
  test("every folder of src has rules", () => {
    const folders = [...new Set(sources.map(({ path }) => folderOf(path)))].filter((folder) => folder !== "");
    expect(folders.filter((folder) => folderRules[folder] === undefined)).toEqual([]);
  });

  test("src has the fourteen folders with which the architecture begins", () => {
    const page = readFileSync(join(root, "docs/internals/architecture.md"), "utf8");
    const listed = [...page.split("\n## ")[0]!.matchAll(/^\| `([a-z-]+)` \|/gm)].map(([, folder]) => folder);
    expect(listed.toSorted()).toEqual(readdirSync(src).sort());
    expect(listed).toHaveLength(14);
  });

  test("core imports values only from base, and nothing from base/os", () => {
    const outside = imports.filter(({ from, to }) => from.startsWith("core/") && !to.startsWith("core/"));
    const wrong = outside.filter(
      ({ to, typeOnly }) => to.startsWith("base/os/") || !(typeOnly || to.startsWith("base/")),
    );
    expect(outside.length).toBeGreaterThan(100);
    expect(wrong.map(({ from, to }) => `${from} → ${to}`)).toEqual([]);
  });

  test("checker imports only trace and base, so none of the code that it checks", () => {
    const outside = imports.filter(({ from, to }) => from.startsWith("checker/") && !to.startsWith("checker/"));
    expect([...new Set(outside.map(({ to }) => to.split("/")[0]))].sort()).toEqual(["base", "trace"]);
  });

  test("every folder that a rule names has a file", () => {
    const named = [
      ...Object.entries(folderRules).flatMap(([folder, { uses, types }]) => [folder, ...uses, ...types]),
      ...Object.keys({ ...layers, ...topics }).flatMap((folder) =>
        innerFoldersOf(folder).map((it) => join(folder, it)),
      ),
      ...genericFolders,
      ...pureFolders,
      ...withoutCommandLine,
      ...areasWithCycles,
    ];
    expect(named.filter((folder) => !sources.some(({ path }) => path.startsWith(join(folder, "/"))))).toEqual([]);
    expect(sources.some(({ path }) => isVocabulary(path))).toBe(true);
  });

  test("every path in this file exists", () => {
    const tops = readdirSync(src).join("|");
    const paths = readFileSync(import.meta.filename, "utf8").match(new RegExp(`(?<=")(?:${tops})/[\\w/.-]*`, "g"))!;
    expect(paths.filter((named) => !sources.some(({ path }) => path.startsWith(named)))).toEqual([]);
  });

  test("the rules allow no cycle of folders", () => {
    const allowed = (folder: string) => [...folderRules[folder]!.uses, ...folderRules[folder]!.types];
    const reachesItself = (folder: string): boolean => {
      const reached = new Set(allowed(folder));
      for (const other of reached) for (const next of allowed(other)) reached.add(next);
      return reached.has(folder);
    };
    expect(Object.keys(folderRules).filter(reachesItself)).toEqual([]);
  });

  test("no folder has more than 50 modules side by side", () => {
    const folders = sources.map(({ path }) => dirname(path));
    const isCrowded = (folder: string): boolean => folders.filter((other) => other === folder).length > 50;
    expect([...new Set(folders)].filter(isCrowded)).toEqual([]);
  });

  test("no file is directly in src", () => {
    expect(sources.map(({ path }) => path).filter((path) => folderOf(path) === "")).toEqual([]);
  });

  test("a folder imports only what its rules allow", () => {
    const wrong = imports.filter(({ from, to, typeOnly }) => {
      const here = folderOf(from);
      const there = folderOf(to);
      if (here === there || there === "base") return false;
      if (here === "base/os" || here === "base") return true;
      if (there === "base/os" || (isVocabulary(to) && !genericFolders.includes(here))) return false;
      // The client of the package is a front end, so it may use operations that stand on the rest of its folder.
      if (from === "client/vm-operations.ts" && there === "client/backup") return false;
      const rule = folderRules[here];
      return !(rule?.uses.includes(there) || (typeOnly && rule?.types.includes(there)));
    });
    expect(wrong.map(({ from, to }) => `${from} → ${to}`)).toEqual([]);
  });

  test("inside a folder, code imports only its own layer and lower ones", () => {
    const layerOf = (path: string): string => {
      const folder = folderOf(path);
      const [first = "", second] = relative(folder, path).split("/").slice(0, -1);
      const inner = innerFoldersOf(folder).includes(`${first}/${second}`) ? `${first}/${second}` : first;
      return topics[folder]?.includes(inner) ? "" : inner;
    };
    const wrong = imports.filter(({ from, to, typeOnly }) => {
      const order = layers[folderOf(from)];
      if (order === undefined || folderOf(from) !== folderOf(to)) return false;
      const here = order.indexOf(layerOf(from));
      const there = order.indexOf(layerOf(to));
      return here < 0 || there < 0 || (there > here && !typeOnly);
    });
    expect(wrong.map(({ from, to }) => `${from} → ${to}`)).toEqual([]);
  });

  test("no file imports itself through others, not even for types", () => {
    const targets = new Map(sources.map(({ path }) => [path, [] as string[]]));
    for (const { from, to } of imports) targets.get(from)?.push(to);
    const reachesItself = (file: string): boolean => {
      const reached = new Set(targets.get(file));
      for (const other of reached) for (const target of targets.get(other) ?? []) reached.add(target);
      return reached.has(file);
    };
    const checked = [...targets.keys()].filter((file) => !areasWithCycles.some((area) => file.startsWith(area)));
    expect(checked.filter(reachesItself)).toEqual([]);
  });

  test("the model and the texts load no other code of the state machine", () => {
    const loaded = imports.filter(({ from, typeOnly }) => isVocabulary(from) && !typeOnly);
    expect(loaded.filter(({ to }) => folderOf(to) !== "base" && !isVocabulary(to))).toEqual([]);
  });

  test("every file of src is used by the program, not only by tests", () => {
    const reached = reachedFrom(sources.map(({ path }) => path).filter((path) => entryPoint.test(path)));
    expect(sources.map(({ path }) => path).filter((path) => !reached.has(path))).toEqual([]);
  });

  test("no file of the daemon is a barrel", () => {
    const barrels = sources.filter(({ text }) => (text.match(/^export (?:type )?[{*][^;]* from "/gm) ?? []).length > 3);
    expect(barrels.map(({ path }) => path).filter((path) => folderOf(path) === "daemon")).toEqual([]);
  });

  test("one function of the daemon adds a member to a group (row M8)", () => {
    const adding = sources.filter(({ path, text }) => path.startsWith("daemon/") && /kind: "add-learner"/.test(text));
    expect(adding.map(({ path }) => path)).toEqual(["daemon/membership/add-member.ts"]);
  });

  test("only the simulator and its checks can plant bugs", () => {
    const reaching = imports.filter(({ to }) => to.includes("/planted/")).map(({ from }) => from);
    expect(reaching).toContain("cli/checks/simulated-runs.ts");
    expect(reaching.filter((path) => !path.startsWith("sim/") && !path.startsWith("cli/checks/simulated-"))).toEqual(
      [],
    );
  });

  test("among the commands, only `node start` imports the daemon, and a few others import its offline functions", () => {
    const offline: Readonly<Record<string, string>> = {
      "cli/commands/cluster/readdress.ts": "daemon/membership/offline-addresses.ts",
      "cli/commands/cluster/recover.ts": "daemon/host/offline.ts",
      "cli/commands/cluster/restore.ts": "daemon/host/offline.ts",
      "cli/commands/init.ts": "daemon/host/machine-check.ts",
      "cli/commands/join.ts": "daemon/host/machine-check.ts",
      "cli/commands/node/end-vms.ts": "daemon/host/end-vms.ts",
      "cli/commands/node/unfence.ts": "daemon/host/offline.ts",
    };
    const mayReach = (from: string, to: string): boolean =>
      from === "cli/commands/node/start.ts" || offline[from] === to;
    const wrong = imports.filter(
      ({ from, to }) => folderOf(from) === "cli/commands" && folderOf(to) === "daemon" && !mayReach(from, to),
    );
    expect(wrong.map(({ from, to }) => `${from} → ${to}`)).toEqual([]);
  });
});

describe("front ends", () => {
  const filesOf = (folder: string) => sources.filter(({ path }) => folderOf(path) === folder);

  test.each(withoutCommandLine)(
    "%s does not reach the command line, not even through others or for types",
    (folder) => {
      const reached = [...reachedFrom(filesOf(folder).map(({ path }) => path))];
      expect(reached.filter((path) => ["cli", "cli/commands", "cli/program"].includes(folderOf(path)))).toEqual([]);
    },
  );

  test("the client reaches no parser of flags, no terminal, and no stream of the process", () => {
    const reached = reachedFrom(filesOf("client").map(({ path }) => path));
    const wrong = sources.filter(
      ({ path, text }) =>
        reached.has(path) &&
        withoutCommandLine.includes(folderOf(path)) &&
        (/"(?:@oclif\/core|chalk|node:(?:readline|tty)[\w/]*)"/.test(text) ||
          /\bprocess\.(?:std(?:in|out|err)|argv|exit)\b|\bconsole\.\w/.test(withoutComments(text))),
    );
    expect(wrong.map(({ path }) => path)).toEqual([]);
  });

  test("texts of the client name flags only as part of a whole command", () => {
    const named = filesOf("client").flatMap(({ path, text }) => {
      const texts = text.replace(/\/\*[\s\S]*?\*\/|^\s*\/\/.*$/gm, "").replace(/`blixard [^`]*`/g, "");
      return (texts.match(/(?<![\w-])--[a-z][a-z-]*/g) ?? []).map((flag) => `${path}: ${flag}`);
    });
    // This is a setting of daemons, not of a front end.
    expect(named).toEqual(["client/cluster/region-warnings.ts: --election-timeout"]);
  });

  test("client and cli/work have their files in folders by topic", () => {
    const loose = sources.map(({ path }) => path).filter((path) => /^(?:client|cli\/work)\/[^/]+$/.test(path));
    const ofPackage = ["client", "destination", "node-connections", "vm-operations"];
    expect(loose).toEqual(ofPackage.map((name) => `client/${name}.ts`));
  });
});

describe("pure folders", () => {
  const pure = handwritten.filter(({ path }) => pureFolders.some((folder) => path.startsWith(`${folder}/`)));
  const banned: readonly (readonly [string, RegExp])[] = [
    ["async functions", /\basync\b|\bawait\b|\bPromise\b/],
    ["clock", /\bDate\b|\bperformance\b|\bhrtime\b/],
    ["timer", /\bset(?:Timeout|Interval|Immediate)\b|\bqueueMicrotask\b/],
    ["process or console", /\bprocess\.|\bconsole\./],
    ["unseeded random numbers", /\bMath\.random\b|\brandomUUID\b|\brandomBytes\b/],
    ["disk or network", /from "node:(?:fs|net|http|http2|child_process|os|crypto)/],
  ];

  test.each(banned)("contain no %s", (_what, pattern) => {
    const wrong = pure.filter(({ text }) => pattern.test(withoutComments(text)));
    expect(wrong.map(({ path }) => path)).toEqual([]);
  });

  test("import nothing from src/base/os", () => {
    const paths = new Set(pure.map(({ path }) => path));
    expect(imports.filter(({ from, to }) => paths.has(from) && folderOf(to) === "base/os")).toEqual([]);
  });

  test("the simulator uses no clock and no unseeded random numbers", () => {
    const sim = handwritten.filter(({ path }) => folderOf(path) === "sim");
    const wrong = sim.filter(({ text }) =>
      /\bDate\.now\b|\bMath\.random\b|\bsetTimeout\b|\bperformance\b/.test(withoutComments(text)),
    );
    expect(wrong.map(({ path }) => path)).toEqual([]);
  });
});

/** Removes comments and strings, which may contain forbidden names. */
function withoutComments(text: string): string {
  return text
    .replace(/\/\*[\s\S]*?\*\//g, "")
    .replace(/\/\/.*$/gm, "")
    .replace(/"(?:[^"\\\n]|\\.)*"/g, '""')
    .replace(/`(?:[^`\\$]|\\.|\$(?!\{))*`/g, "``");
}

describe("files", () => {
  test("no declaration packs several variables into an array to save lines", () => {
    const packed = handwritten.filter(({ text }) => /\b(?:const|let) \[[\w, ]+\] = \[(?!\.\.\.)[^[\]]*\];/.test(text));
    expect(packed.map(({ path }) => path)).toEqual([]);
  });

  test("a field of the model that sounds like a credential is marked as one, or is known to be none", () => {
    const fields = sources
      .filter(({ path }) => path.startsWith("core/state-machine/model/"))
      .flatMap(({ path, text }) =>
        [...text.matchAll(/readonly (\w*(?:secret|passw|webhook|token|accessKey|apiKey)\w*)\??: string/gi)].map(
          ([, name]) => `${path.split("/").at(-1)} ${name}`,
        ),
      );
    // These are hashes and ids of the cluster's own logins, or data of a guest.
    expect([...new Set(fields)].sort()).toEqual([
      "cloud-init.ts passwordHash",
      "commands.ts tokenId",
      "credential-record.ts password",
      "records.ts tokenId",
      "web-record.ts password",
    ]);
  });

  test("a line of a comment has at most 120 characters", () => {
    const wide = handwritten.flatMap(({ path, text }) =>
      text
        .split("\n")
        .flatMap((line, at) => (line.length > 120 && /^\s*(?:\/\/|\/?\*)/.test(line) ? `${path}:${at + 1}` : [])),
    );
    expect(wide).toEqual([]);
  });

  test("file names are in kebab case, and none is called utils, helpers, misc, common or index", () => {
    const wrong = sources
      .map(({ path }) => path)
      .filter((path) => {
        const name = path.split("/").at(-1) ?? "";
        return (
          !/^[a-z0-9]+(-[a-z0-9]+)*(\.generated|\.d)?\.tsx?$/.test(name) ||
          /(^|-)(utils?|helpers?|misc|common)(-|\.)/.test(name) ||
          name === "index.ts"
        );
      });
    expect(wrong).toEqual([]);
  });

  test("only commands have a default export", () => {
    const wrong = handwritten.filter(
      ({ path, text }) => /^export default\b/m.test(text) && !path.startsWith("cli/commands/"),
    );
    expect(wrong.map(({ path }) => path)).toEqual([]);
  });

  test("every export is used in another file", () => {
    const others = ["test", "bench", "bin"].flatMap((folder) =>
      [".ts", ".js"].flatMap((ending) => filesBelow(join(root, folder), ending)),
    );
    const words = new Map<string, number>();
    const count = (text: string): void => {
      for (const word of new Set(text.match(/\w+/g))) words.set(word, (words.get(word) ?? 0) + 1);
    };
    for (const { text } of handwritten) count(text);
    for (const path of others) count(readFileSync(path, "utf8"));
    const unused = handwritten.flatMap(({ path, text }) =>
      [...text.matchAll(/^export (?:async )?(?:const|function\*?|class) (\w+)/gm)]
        .filter(([, name = ""]) => words.get(name) === 1)
        .map(([, name]) => `${path}: ${name}`),
    );
    expect(unused).toEqual([]);
  });

  test("each test file is in exactly one tier, and package.json has the command of each tier", () => {
    const { scripts } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
    const list = ["--no-install", "vitest", "list", "--filesOnly", "--json"];
    const found: { file: string; projectName: string }[] = JSON.parse(
      execFileSync("npx", list, { cwd: root }).toString(),
    );
    const listed = Object.values({ ...tiers, slowTests }).flatMap(({ command }) => {
      const [, project, star] = / vitest run --project=(\w+)(\*?)$/.exec(scripts[command.split(" ").at(-1)!])!;
      const isRun = (name: string) => (star ? name.startsWith(project!) : name === project);
      return found.filter(({ projectName }) => isRun(projectName)).map(({ file }) => file);
    });
    // A mock in a shared process would reach other files, or miss modules that these have loaded.
    const mocking = found.filter(({ file }) => /^vi\.mock\(/m.test(readFileSync(file, "utf8")));
    expect(mocking.filter(({ projectName }) => !projectName.endsWith("-isolated"))).toEqual([]);
    const everywhere = ["src", "test", "bench", "bin"].flatMap((folder) => filesBelow(join(root, folder), ""));
    expect(listed.sort()).toEqual(everywhere.filter((path) => /\.(?:test|spec)\.[cm]?[jt]sx?$/.test(path)).sort());
  });

  test("no test has a permanent skip, todo or only", () => {
    const tests = filesBelow(join(root, "test"), ".test.ts").map((path) => ({
      path,
      text: readFileSync(path, "utf8"),
    }));
    const wrong = tests.filter(({ text }) => /\b(?:it|test|describe)\.(?:only|todo|skip)\(/.test(text));
    expect(wrong.map(({ path }) => relative(root, path))).toEqual([]);
  });

  test("conformance.md names only existing files", () => {
    const text = readFileSync(join(root, "test/conformance.md"), "utf8");
    const named = [...text.matchAll(/`((?:test|src)\/[^`]*\.ts)`/g)].map(([, path]) => path ?? "");
    expect(named.length).toBeGreaterThan(40);
    const exists = (path: string): boolean => {
      if (!path.includes("*")) return existsSync(join(root, path));
      return filesBelow(join(root, dirname(path)), ".test.ts").length > 0;
    };
    expect([...new Set(named)].filter((path) => !exists(path))).toEqual([]);
  });

  test("the lock file names no host", () => {
    expect(readFileSync(join(root, "package-lock.json"), "utf8")).not.toMatch(/"resolved": "https?:/);
  });
});
