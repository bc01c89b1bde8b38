/** Checks the manual: its commands, flags, files and links exist, and its tables are complete. */

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { status } from "@grpc/grpc-js";
import { Parser } from "@oclif/core";
import { describe, expect, test } from "vitest";
import { benchmarks } from "../../../bench/benchmarks.ts";
import { formatOf } from "../../../src/daemon/host/node-storage.ts";
import { commandReference } from "../../../src/cli/program/command-reference.ts";
import { findCommand } from "../../../src/cli/program/program.ts";
import { registry } from "../../../src/cli/program/registry.ts";
import { firstSteps } from "../../../src/cli/program/root-help.ts";
import { UserError, isErrorCode } from "../../../src/base/errors.ts";
import { newestLevel } from "../../../src/core/state-machine/model/level.ts";
import { toStatus } from "../../../src/transport/status.ts";
import {
  blocksIn,
  commandsIn,
  handwrittenPages,
  pages,
  programsIn,
  root,
  textOf,
  tutorialSteps,
} from "../../manual.ts";

/** Programs that a reader has or is told to install. */
const otherPrograms = [
  "apt-get",
  "curl",
  "git",
  "gunzip",
  "journalctl",
  "npm",
  "npx",
  "python3",
  "sed",
  "ssh",
  "systemctl",
];
/** Those of the pages about files, Ansible, OpenTofu and Ceph, whose examples run in tests with a cluster. */
const automationPrograms = ["ansible-inventory", "ansible-playbook", "ceph", "chmod", "head", "mkdir", "rbd", "tofu"];
const { scripts } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as { scripts: Record<string, string> };

async function checkBlixard(words: readonly string[]): Promise<void> {
  const { id, rest } = findCommand(words);
  expect(id, `blixard ${words.join(" ")}`).not.toBeNull();
  const { args, flags, baseFlags, strict } = (await registry[id!]!()).default;
  // The parser reads a key file, and any file of some size is a key.
  const typed = rest.map((word, at) => (rest[at - 1] === "--key-file" ? join(root, "package.json") : word));
  await Parser.parse(typed, { args, flags: { ...baseFlags, ...flags }, strict, "--": true });
}

function checkNpm([verb = "", script = ""]: readonly string[]): void {
  if (verb === "run") expect(Object.keys(scripts)).toContain(script);
  else expect(["start", "test", "install", "pack", "ci"]).toContain(verb);
}

describe.each(pages)("%s", (page) => {
  test("shows only commands and flags that exist", async () => {
    const lines = blocksIn(page, "console")
      .flatMap(commandsIn)
      .map(({ line }) => line);
    for (const [program = "", ...words] of programsIn(lines)) {
      if (program === "blixard") await checkBlixard(words);
      else if (program === "npm") checkNpm(words);
      else expect([...otherPrograms, ...automationPrograms]).toContain(program);
    }
  });

  test("names only npm scripts that exist", () => {
    for (const [, script = ""] of textOf(page).matchAll(/npm run ([a-z:-]+)/g))
      expect(Object.keys(scripts)).toContain(script);
  });

  test("names only benchmarks that exist", () => {
    for (const [, name] of textOf(page).matchAll(/npm run bench\s+--\s+([^\s`]+)/g))
      expect(["NAME", ...benchmarks.keys()]).toContain(name);
  });

  test("names only files that exist", () => {
    for (const [, path = ""] of textOf(page).matchAll(/`((?:src|bin|bench|spec|test|traces)\/[\w./-]+)`/g)) {
      // TOPIC and VERB are placeholders; bin/microvm-run is a file of the user.
      if (!/[A-Z]{4}|microvm-run/.test(path)) expect(existsSync(join(root, path)), path).toBe(true);
    }
  });

  test("links only to files and headings that exist", () => {
    for (const [, target = ""] of textOf(page).matchAll(/\]\(([^)\s]+)\)/g)) {
      if (/^https?:/.test(target)) continue;
      const [path = "", heading] = target.split("#");
      const file = path === "" ? page : join(dirname(page), path);
      expect(existsSync(join(root, file)), target).toBe(true);
      if (heading !== undefined) expect(anchorsOf(file), target).toContain(heading);
    }
  });
});

describe.each(handwrittenPages)("%s", (page) => {
  test("has lines of at most 120 characters outside tables and examples", () => {
    const lines = textOf(page)
      .replaceAll(/^```.*?^```$/gms, "")
      .split("\n");
    expect(lines.filter((line) => line.length > 120 && !line.startsWith("|"))).toEqual([]);
  });
});

test("the README links to the index of the manual, and the index to every page", () => {
  expect(textOf("README.md")).toContain("](docs/README.md)");
  const index = textOf("docs/README.md");
  const others = pages.filter((page) => page.startsWith("docs/") && page !== "docs/README.md");
  expect(others.filter((page) => !index.includes(`](${relative("docs", page)})`))).toEqual([]);
  expect(new Set(others.map((page) => dirname(page)))).toEqual(
    new Set(["docs/tutorial", "docs/how-to", "docs/reference", "docs/internals"]),
  );
});

test("every command of the tutorial names a machine that is on", () => {
  const on = new Set(["n1", "n2", "n3"]);
  for (const { kind, machine } of tutorialSteps()) {
    expect(on.has(machine), `${kind} on "${machine}"`).toBe(kind !== "power-on");
    if (kind === "power-off") on.delete(machine);
    else on.add(machine);
  }
  expect(new Set(tutorialSteps().map(({ kind }) => kind))).toEqual(new Set(["command", "power-off", "power-on"]));
});

test("the first steps of the help are commands of the tutorial", () => {
  const typed = tutorialSteps().flatMap((step) => (step.kind === "command" ? [step.line] : []));
  const steps = firstSteps.map(([line]) => line);
  expect(steps.filter((line) => !typed.some((one) => one === line || one.startsWith(`${line} -- `)))).toEqual([]);
});

test("LICENSE has the licence of package.json, and Debian's copyright file each library of the web page", () => {
  const { license } = JSON.parse(textOf("package.json")) as { license: string };
  expect(license).toBe("Apache-2.0");
  expect(textOf("LICENSE")).toMatch(/^\s*Apache License\s+Version 2\.0,[^]*END OF TERMS AND CONDITIONS/);
  const libraries = [...textOf("bin/build/bundle-page.js").matchAll(/^ {2}"?(?:@\w+\/)?(\w+)"?: \[/gm)];
  expect(libraries.map(([, name]) => name)).toContain("uplot");
  for (const [, name] of libraries) expect(textOf("share/debian/copyright").toLowerCase()).toContain(name);
});

const sourcesIn = (folder: string): readonly string[] =>
  readdirSync(join(root, folder), { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".ts"))
    .map((path) => join(folder, path));

test("one file depends on sqlite3, and the page about the architecture names it", () => {
  const users = sourcesIn("src").filter((path) => textOf(path).includes('"sqlite3"'));
  expect(users).toHaveLength(1);
  expect(textOf("docs/internals/architecture.md")).toContain(`\`${users[0]}\``);
});

test("the manual names each folder that both the check and the daemon use", () => {
  const usedBy = (...folders: readonly string[]): readonly string[] =>
    folders.flatMap(sourcesIn).flatMap((path) => {
      const imports = [...textOf(path).matchAll(/^import (?!type )[^;]*? from "(\.[^"]+)"/gm)];
      return imports.map(([, target = ""]) => join(dirname(path), target).split("/", 2).join("/"));
    });
  const ofDaemon = usedBy("src/daemon");
  const shared = new Set(
    usedBy("src/checker/verify", "src/checker/tla", "src/trace").filter((folder) => ofDaemon.includes(folder)),
  );
  const [, section = ""] = textOf("docs/reference/traces.md").split(/^### What the check shares.*|^## Fields/m);
  expect(new Set(section.match(/src\/\w+/g))).toEqual(shared);
});

test("the figures of the README are those of the page that has their commands", () => {
  const [, section = ""] = textOf("README.md").split(/^## Figures$|^## Pages$/m);
  const figures = [...section.matchAll(/(?<=\| )\d[^|]*(?= \|)/g)].map(([figure]) => figure);
  expect(figures).not.toEqual([]);
  const measured = textOf("docs/reference/performance.md");
  expect(figures.filter((figure) => !measured.includes(`| ${figure} `))).toEqual([]);
});

test("SECURITY.md names each file that reads binary numbers, unless only nodes or QEMU write its input", () => {
  const trusted = [
    "src/base/entry.ts",
    "src/monitoring/event-log/segment-format.ts",
    "src/log-store/",
    "src/monitoring/usage/time-series.ts",
  ];
  const ofQemu = ["src/drivers/qemu/disks/joined-connections.ts", "src/drivers/disks/volumes/nbd-client.ts"];
  const named = [...textOf("SECURITY.md").matchAll(/`(src\/[^`]+)`/g)].map(([, path = ""]) => path);
  const readers = readdirSync(join(root, "src"), { recursive: true, encoding: "utf8" })
    .map((path) => join("src", path))
    .filter((path) => path.endsWith(".ts") && /\.(read(Big)?U?Int|getUint)(\d|[BL]E)/.test(textOf(path)));
  expect(readers).toContain("src/drivers/network/dhcp.ts");
  expect(readers.filter((path) => ![...named, ...trusted, ...ofQemu].some((one) => path.startsWith(one)))).toEqual([]);
});

test("pages and sections that other files cite exist", () => {
  const files = ["src", "share", "bin", "bench", "test"].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: "utf8" })
      .filter((path) => /\.(ts|js|proto|service|ya?ml)$/.test(path))
      .map((path) => join(folder, path)),
  );
  const cited = files.flatMap((file) => {
    const text = textOf(file).replaceAll(/\n\s*(?:\*|\/\/|#) /g, " ");
    return [...text.matchAll(/(?:"([^"\n]+)" in )?(docs\/[\w/-]+\.md)/g)].map(([, section, page = ""]) => ({
      file,
      section,
      page,
    }));
  });
  expect(cited.filter(({ section }) => section !== undefined)).not.toEqual([]);
  const missing = cited.filter(
    ({ section, page }) => !pages.includes(page) || (section !== undefined && !textOf(page).includes(`# ${section}\n`)),
  );
  expect(missing).toEqual([]);
});

test("docs/reference/commands.md is what `npm run commands` writes", async () => {
  expect(textOf("docs/reference/commands.md")).toBe(await commandReference());
});

test("docs/reference/commands.md has every command with its flags", async () => {
  const sections = textOf("docs/reference/commands.md").split(/^### /m);
  for (const [id, load] of Object.entries(registry)) {
    const section = sections.find((text) => text.startsWith(`blixard ${id.replace(":", " ")}\n`));
    expect(section, id).toBeDefined();
    for (const [name, { hidden }] of Object.entries((await load()).default.flags ?? {}))
      if (hidden !== true) expect(section, id).toMatch(new RegExp(`^\\| .*--(\\[no-\\])?${name}[ \`]`, "m"));
  }
});

/** Returns the names by which GitHub links to headings. */
function anchorsOf(page: string): readonly string[] {
  return [...textOf(page).matchAll(/^#+ (.*)$/gm)].map(([, heading = ""]) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-"),
  );
}

test("docs/reference/errors.md lists every error code with its status", () => {
  const source = readFileSync(join(root, "src/base/errors.ts"), "utf8");
  const codes = [...source.matchAll(/^ {2}([A-Z_]+): \{ exit/gm)].map(([, code = ""]) => code);
  const listed = [
    ...textOf("docs/reference/errors.md").matchAll(/^\| `([A-Z_]+)` \| `([A-Z_]+)` \| (\d) \| (yes|no) \|$/gm),
  ].map(([line]) => line);
  const expected = codes.filter(isErrorCode).map((code) => {
    const error = new UserError(code, "");
    return `| \`${code}\` | \`${status[toStatus(error).code]}\` | ${error.exit} | ${error.retrySafe ? "yes" : "no"} |`;
  });
  expect(listed).toEqual(expected);
});

test("the manual names the format of the database for each level", () => {
  const named = [...textOf("docs/reference/formats.md").matchAll(/^\| (\d+) \| (\d+) \| /gm)];
  const levels = Array.from({ length: newestLevel }, (_, at) => at + 1);
  expect(named.map(([, format, level]) => [Number(format), Number(level)])).toEqual(
    levels.map((level) => [formatOf(level), level]),
  );
});
