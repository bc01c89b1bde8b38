import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { Inputs } from "./inputs.ts";
import { ProofCache } from "./proof-cache.ts";

const contents = {
  "package-lock.json": '{ "packages": { "": { "version": "1" }, "node_modules/one": { "integrity": "a" } } }',
  "tsconfig.json": "{}",
  "spec/Small.tla": "EXTENDS Naturals",
  "src/one/first.ts": 'import { second } from "./second.ts";\nexport const lazy = () => import("../two/lazy.js");',
  "src/one/second.ts": 'startThread("thread");',
  "src/one/thread.ts": "",
  "src/one/data/words.json": "[]",
  "src/one/unused.ts": "",
  "src/two/lazy.js": "",
  "src/two/unused.ts": "",
  "test/a/some.test.ts":
    'import "../../src/one/first.ts";\nimport "../top.ts";\nconst specification = new URL("../../spec", import.meta.url);\nrun("child.ts");\nconst text = "a blank", read = (name) => new URL(`../read/${name}`, import.meta.url);',
  "test/top.ts": "",
  "test/read/some.txt": "",
  "test/unread/some.txt": "",
  "test/a/child.ts": "",
  "test/a/other.test.ts": "",
};
const file = "test/a/some.test.ts";
let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "blixard-inputs-"));
  for (const [path, text] of Object.entries(contents)) write(path, text);
});
afterEach(() => rmSync(root, { recursive: true }));

function write(path: string, text: string): void {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text);
}

const hash = (): string => new Inputs(root).hash(file);

test("what a test file reaches by imports, as a thread, as a process or as data changes its hash, and nothing else", () => {
  const unreached = ["src/one/unused.ts", "src/two/unused.ts", "test/a/other.test.ts", "test/unread/some.txt"];
  const before = hash();
  for (const [path, text] of Object.entries(contents)) {
    write(path, `${text} `);
    // A blank in the lock file has no meaning.
    const isSame = unreached.includes(path) || path === "package-lock.json";
    expect(hash() === before, path).toBe(isSame);
    write(path, text);
  }
  expect(hash()).toBe(before);
});

test("new data and another version of a package change the hash, another version of this package does not", () => {
  const before = hash();
  const lock = contents["package-lock.json"];
  write("package-lock.json", lock.replace('"1"', '"2"'));
  expect(hash()).toBe(before);
  write("package-lock.json", lock.replace('"a"', '"b"'));
  expect(hash()).not.toBe(before);
  write("package-lock.json", lock);
  for (const path of ["spec/Added.tla", "src/one/data/deeper/more.json", "test/a/seeds.json"]) {
    write(path, "");
    expect(hash(), path).not.toBe(before);
    rmSync(join(root, path));
  }
});

test("a file comes from the cache only with the inputs with which it has passed, and never if it has random cases", () => {
  const other = "test/a/other.test.ts";
  const random = "test/a/random.test.ts";
  write(random, 'import "./draw.ts";');
  write("test/a/draw.ts", "Math.random()");
  const open = (): ProofCache => new ProofCache(root, [file, other, random], join(root, "node_modules/cache"));
  const known = () => Object.fromEntries(open().known);
  expect(known()).toEqual({});
  for (const path of [file, other, random]) open().record(path, 3);
  expect(known()).toEqual({ [file]: 3, [other]: 3 });

  write("src/one/second.ts", "changed");
  expect(known()).toEqual({ [other]: 3 });
  const running = open();
  write("src/one/second.ts", "changed during the run");
  running.record(file, 3);
  write("src/one/second.ts", "changed");
  expect(known()).toEqual({ [other]: 3 });
});

test("a file with fixed seeds comes from the cache, but only with the seeds with which it has passed", () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  const fixed = "test/a/fixed.test.ts";
  const drawn = "test/a/drawn.test.ts";
  write(fixed, "process.env.BLIXARD_DISK_SEEDS ?? 2");
  write(drawn, "process.env.BLIXARD_SEED ?? Date.now()");
  const open = (): ProofCache => new ProofCache(root, [fixed, drawn], join(root, "node_modules/cache"));
  for (const path of [fixed, drawn]) open().record(path, 1);
  vi.stubEnv("BLIXARD_NEW_SEEDS", "7");
  expect([...open().known.keys()]).toEqual([fixed]);
  vi.stubEnv("BLIXARD_DISK_SEEDS", "3,4");
  expect([...open().known.keys()]).toEqual([]);
});

test("the inputs of proofs include the specification, the samples, and the code that they check", () => {
  const inputs = new Inputs(join(import.meta.dirname, "../../.."));
  const expectInputs = (proof: string, ...paths: readonly string[]): void =>
    expect(inputs.of(`test/proofs/${proof}.test.ts`)).toEqual(expect.arrayContaining([...paths]));
  expectInputs("models/planted", "spec/Raft.tla", "src/tla/search/model.ts", "test/proofs/models/seeds/SeededRaft.tla");
  expectInputs(
    "simulation/planted",
    "spec/Raft.tla",
    "src/machine/apply.ts",
    "src/raft/step.ts",
    "src/sim/simulate.ts",
  );
  const samples = ["traces/accepted/tasks/verdict.json", "test/samples/rejected/torn-tail/verdict.json"];
  expectInputs("verify/sample-traces", "spec/Raft.tla", ...samples);
});
