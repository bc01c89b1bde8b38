/**
 * Only `src/drivers/disks/permits/destructive-calls.ts` can destroy data in the files of VMs, and only with a permit of
 * the gate (row D2). So no other code that knows where these files are may delete, rename, truncate or open one for
 * writing.
 */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { childrenOf, nameIn, parseModule, type SyntaxNode } from "./syntax-tree.ts";

const src = join(import.meta.dirname, "../src");
const sources = readdirSync(src, { recursive: true, encoding: "utf8" })
  .filter((path) => path.endsWith(".ts"))
  .sort()
  .map((path) => ({ path, text: readFileSync(join(src, path), "utf8") }));

const calls = "drivers/disks/permits/destructive-calls.ts";
const dataFolder = /^drivers\/disks\/(?:volumes|snapshots|copies|pools)\//;
const dataPath =
  /\b(?:volumePath|volumeDirectory|volumeFile|snapshotPath|snapshotFolder(?:Name)?|patchDirectory|linkTarget)\b|["`/]disk\.raw["`]/;
const destructive = /^(?:rm|unlink|rename|truncate|copyFile|cp|createWriteStream|writeWhole)(?:Sync)?$/;
const opening = /^(?:open|withFile)(?:Sync)?$/;
const harmlessFlags = /^(?:"r"|"wx"|constants\.O_RDONLY(?: \| constants\.O_(?:NONBLOCK|DIRECT|DIRECTORY))?)$/;

/** Calls that name a small file or a device, or create a file that cannot exist. */
const exempt: Readonly<Record<string, readonly RegExp[]>> = {
  "daemon/host/set-aside.ts": [
    /^(?:writeWhole|rm)\(markerOf/,
    /^rename\(join\((?:dataDir, name|target, broughtName)\)/,
  ],
  "drivers/qemu/qemu-driver.ts": [/^open\(path, "r\+"\)$/],
  "drivers/local-driver.ts": [/^openSync\(join\(dir\.path, command\.stdout/],
  "drivers/disks/pools/machine-pools.ts": [/^writeWhole\(/],
  "drivers/disks/pools/pool-directory.ts": [/^writeWhole\(join\(directory, markerFile\)/],
  "drivers/disks/pools/volume-relocation.ts": [
    /^renameSync\(at\(\w+Link\), at\(\w+Link\)\)$/,
    /^copyFile\(from, to\)$/,
  ],
  "drivers/disks/copies/file-users.ts": [/^open\(join\(folderOf\(dir\), user\)/],
  "drivers/disks/copies/stamp-file.ts": [/^writeWhole\(path, sector/],
  "drivers/disks/copies/volume-patch.ts": [/^writeWhole\(join\(patchDirectory\(volume\), markerFile\)/],
  "drivers/run-directory.ts": [/^unlinkSync\(join\(dir\.path, socketName\)\)$/, /^writeWhole\(join\(dir\.path, file\)/],
  "drivers/disks/snapshots/dirty-bitmaps.ts": [
    /^unlink\(join\(dir\.path, restingFile\)\)$/,
    /^writeWhole\(join\(dir\.path/,
  ],
  "drivers/disks/snapshots/reflink.ts": [/^copyFile\(from, to, constants\.COPYFILE_EXCL/],
};

function destructiveCalls(path: string, text: string): readonly string[] {
  const found: string[] = [];
  const textOf = (node: SyntaxNode | undefined): string => (node ? text.slice(node.start, node.end) : "");
  const visit = (node: SyntaxNode): void => {
    if (node.type === "CallExpression") {
      const name = nameIn(node, "callee");
      const [file, flags] = childrenOf(node, "arguments").map(textOf);
      const opensToWrite = opening.test(name) && !harmlessFlags.test(flags ?? '"r"');
      const writesData = /^(?:write|append)File(?:Sync)?$/.test(name) && dataPath.test(file ?? "");
      if (destructive.test(name) || opensToWrite || writesData) found.push(textOf(node));
    }
    if (node.type === "Literal" && /punch-hole|^(?:fallocate|truncate|dd)$/.test(String(node["value"])))
      found.push(textOf(node));
    for (const child of childrenOf(node)) visit(child);
  };
  visit(parseModule(path, text));
  return found;
}

test("code that knows the files of VMs destroys nothing by itself", () => {
  const knowing = sources.filter(({ path, text }) => path !== calls && (dataFolder.test(path) || dataPath.test(text)));
  const found = knowing.flatMap(({ path, text }) =>
    destructiveCalls(path, text)
      .filter((call) => exempt[path]?.some((pattern) => pattern.test(call)) !== true)
      .map((call) => `${path}: ${call}`),
  );
  expect(Object.keys(exempt).filter((path) => !knowing.some((it) => it.path === path))).toEqual([]);
  expect(sources.filter(({ path }) => dataFolder.test(path)).length).toBeGreaterThan(40);
  expect(knowing.length).toBeGreaterThan(50);
  expect(found, `use a function of src/${calls}`).toEqual([]);
});

test.each([
  "await rm(volumePath(dir), { force: true })",
  "await rename(copy, path)",
  'await open(path, "r+")',
  "await withFile(path, constants.O_RDWR, use)",
  'await writeFile(snapshotPath(dir, name), "")',
  'execFile("fallocate", args)',
])("the search finds %s", (code) => {
  expect(destructiveCalls("sample.ts", `async function sample() { ${code}; }`)).toHaveLength(1);
});

test.each([
  ["as Permit", [calls]],
  ["as DiskPermit", ["drivers/disks/volumes/disk-gate.ts"]],
  ["forMarkedPatch", ["drivers/disks/copies/volume-patch.ts", calls]],
  [
    "forDraft",
    [
      calls,
      "drivers/disks/pools/volume-relocation.ts",
      "drivers/disks/snapshots/view-copy.ts",
      "drivers/disks/snapshots/view-reading.ts",
      "drivers/disks/volumes/file-volume.ts",
      "drivers/disks/volumes/incoming-volume.ts",
    ],
  ],
])("only few files have `%s`, which is a permit without a check", (words, paths) => {
  expect(sources.filter(({ text }) => text.includes(words)).map(({ path }) => path)).toEqual(paths);
});
