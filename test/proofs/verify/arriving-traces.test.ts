/** The commands take traces as they arrive: from several tests, through other systems, in other forms. */

import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync } from "node:fs";
import { renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { findRuns } from "../../../src/trace/reading/trace-files.ts";
import { followTraces } from "../../../src/checker/verify/follow/follow.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { sizeOf } from "../../conformance/sample-files.ts";
import { skipWithout } from "../../optional-programs.ts";
import { samplePath } from "../../samples/sample-path.ts";
import { blixard } from "../../unit/cli/captured.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-arriving-"));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

const good = samplePath("accepted/members-removed");
const bad = samplePath("rejected/leader-without-votes");
const firstFile = "n1/trace-000001-0001.jsonl";
const newDirectory = (): string => mkdtempSync(join(scratch, "a-"));

/** Copies a sample without its `verdict.json`. */
function copy(sample: string, to = newDirectory()): string {
  cpSync(sample, to, { recursive: true, filter: (path) => !path.endsWith(".json") });
  return to;
}

function write(path: string, content: string | Buffer): string {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
  return path;
}

const filesOf = (run: string): readonly string[] => findRuns([run])[0]!.files;
const verdictOf = async (...args: readonly string[]) => JSON.parse((await blixard("verify", "--json", ...args)).stdout);

describe("several clusters below one directory", () => {
  function job(...samples: readonly string[]): string {
    const directory = newDirectory();
    for (const [at, sample] of samples.entries()) copy(sample, join(directory, `test-${at}`));
    return directory;
  }
  const other = samplePath("accepted/leader-killed");

  test("each run is checked and reported", async () => {
    const directory = job(good, other);
    const eachRun = [good, other].map((sample, at) => ({
      run: join(directory, `test-${at}`),
      kind: "accepted",
      ...sizeOf(sample),
    }));
    expect(await verdictOf(directory)).toMatchObject({ ok: true, runs: 2, eachRun });
    const { stdout } = await blixard("verify", directory, "--details");
    for (const { run, steps } of eachRun) expect(stdout).toContain(`\n  accepted  ${run}: ${steps} steps of `);
    expect((await blixard("verify", directory, "--format", "junit")).stdout.match(/<testsuite /g)).toHaveLength(2);
  });

  test("a lie in one run is found, and runs that were not checked are named", async () => {
    const directory = job(bad, good);
    const page = join(newDirectory(), "page.html");
    const { exit, stdout } = await blixard("verify", directory, "--html", page);
    expect([exit, stdout]).toEqual([8, expect.stringContaining("OneLeaderPerTerm")]);
    expect(stdout).toContain(`not checked  ${directory}/test-1\nAdd --keep-going`);
    expect(readFileSync(page, "utf8")).toContain('"state":[{"name":"currentTerm"');
    const all = await verdictOf(directory, "--keep-going");
    expect(all).toMatchObject({ code: "TRACE_REFUSED", eachRun: [{ kind: "rejected" }, { kind: "accepted" }] });
  });

  test.each(readdirSync(good).filter((name) => !name.endsWith(".json")))("a missing %s is named", async (name) => {
    const directory = job(good, other);
    const [, id] = /"node":"([^"]+)"/.exec(readFileSync(filesOf(join(good, name))[0]!, "utf8"))!;
    rmSync(join(directory, "test-0", name), { recursive: true });
    expect(await verdictOf(directory, "--keep-going")).toMatchObject({
      code: "TRACE_GAP",
      what: expect.stringContaining(`the traces of node ${id} are missing`),
      eachRun: [{ kind: "rejected" }, { kind: "accepted" }],
    });
  });

  test("a file of no run is rejected, also with a page; `trace show` names it", async () => {
    const directory = job(good, other);
    const [header] = readFileSync(samplePath("accepted/shards", firstFile), "utf8").split("\n");
    const file = write(join(directory, "stray.jsonl"), `${header}\n`);
    const page = join(newDirectory(), "page.html");
    const what = expect.stringContaining("belongs to no run");
    expect(await verdictOf(directory, "--html", page)).toMatchObject({ ok: false, file, what });
    expect(readFileSync(page, "utf8")).toContain("belongs to no run");
    expect(await blixard("trace", "show", directory, "--event", "Bootstrap")).toMatchObject({ exit: 0, stderr: what });
  });

  test("`trace show` prints each run, and exports and checkpoints name the runs to choose from", async () => {
    const directory = job(good, other);
    const shown = await blixard("trace", "show", directory, "--event", "Bootstrap");
    expect(shown.stdout).toMatch(/^\S+test-0\n.*\n.*Bootstrap.*\n\S+test-1\n.*\n.*Bootstrap.*\n$/);
    const target = join(newDirectory(), "new");
    for (const words of ["trace export --audit", "trace export --tla", "verify --checkpoint"])
      expect(await blixard(...words.split(" "), target, directory)).toMatchObject({
        exit: 2,
        stderr: expect.stringContaining(`several runs: ${directory}/test-0, ${directory}/test-1`),
      });
  });
});

const textChanges: Readonly<Record<string, (text: string) => string>> = {
  "byte order mark": (text) => `\ufeff${text}`,
  CRLF: (text) => text.replaceAll("\n", "\r\n"),
  "carriage returns": (text) => text.replaceAll("\n", "\r"),
  "empty lines": (text) => `\n${text.replaceAll("\n", "\n \t\n")}\n `,
  "last line end": (text) => text.trimEnd(),
};

const appleDouble = Buffer.from("\0\x05\x16\x07\0\x02\0\0Mac OS X        ", "latin1");

function addSystemFiles(run: string): void {
  for (const file of filesOf(run)) {
    const name = basename(file);
    const beside = [`._${name}`, `.AppleDouble/${name}`, `@eaDir/${name}@SynoEAStream`, ".DS_Store"];
    for (const path of beside) write(join(dirname(file), path), appleDouble);
    write(join(run, "__MACOSX", `._${name}`), appleDouble);
    write(`${file}:Zone.Identifier`, "[ZoneTransfer]\r\nZoneId=3\r\n");
    write(join(dirname(file), "PaxHeaders.0", name), "30 mtime=1795240691.904000000\n");
    symlinkSync("anna@host.42", join(dirname(file), `.#${name}`));
    cpSync(file, join(run, ".Trash-1000/files", name));
  }
  write(join(run, "Thumbs.db"), Buffer.from([0xd0, 0xcf, 0x11, 0xe0]));
  write(join(run, "desktop.ini"), Buffer.from("\ufeff[.ShellClassInfo]\r\n", "utf16le"));
}

function changed(sample: string, change: (text: string) => string | Buffer): string {
  const run = copy(sample);
  for (const file of filesOf(run)) writeFileSync(file, change(readFileSync(file, "utf8")));
  return run;
}

describe("what changes no event changes no result", () => {
  async function results(...paths: readonly string[]): Promise<readonly unknown[]> {
    const { ok, lines, steps, warnings } = await verdictOf(...paths);
    const target = newDirectory();
    await blixard("trace", "export", "--audit", join(target, "audit"), ...paths);
    await blixard("trace", "export", "--tla", join(target, "tla"), ...paths);
    const exported = ["audit", "tla/meta/BlixardTraceLines.tla"].map((name) =>
      readFileSync(join(target, name), "utf8"),
    );
    return [{ ok, lines, steps, warnings }, await blixard("trace", "show", ...paths), ...exported];
  }

  let original: readonly unknown[];
  beforeAll(async () => {
    original = await results(good);
    expect(original[0]).toEqual({ ok: true, ...sizeOf(good), warnings: [] });
  });

  test.each(Object.entries(textChanges))("%s", async (_name, change) => {
    expect(await results(changed(good, change))).toEqual(original);
    const { code, file, line, event } = await verdictOf(changed(bad, change));
    expect([code, event.event]).toEqual(["TRACE_REFUSED", "BecomeLeader"]);
    // The number of the line is the one that an editor shows.
    expect(JSON.parse(readFileSync(file, "utf8").split(/\r\n?|\n/)[line - 1]!)).toEqual(event);
  });

  const all = (text: string): string => `\ufeff\r\n${text.replaceAll("\n", "\r\n\r\n")}`;

  test("all at once, and compressed", async () => {
    expect(await results(changed(good, (text) => gzipSync(all(text))))).toEqual(original);
  });

  test("files of other systems, also if a shell names them", async () => {
    const run = copy(good);
    addSystemFiles(run);
    expect(await results(run)).toEqual(original);
    const named = readdirSync(run).filter((name) => !name.startsWith("."));
    expect(await results(...named.map((name) => join(run, name)))).toEqual(original);
  });

  test("`verify --follow` and checkpoints read them, too", async () => {
    const run = changed(good, all);
    addSystemFiles(run);
    const options = { specDirectory: ownSpecDirectory(), once: true, signal: new AbortController().signal };
    expect((await followTraces({ ...options, paths: [run] })).verdict).toMatchObject({
      kind: "accepted",
      ...sizeOf(good),
    });
    const checkpoints = newDirectory();
    await blixard("verify", good, "--checkpoint", checkpoints);
    expect(await verdictOf(run, "--checkpoint", checkpoints)).toMatchObject({ ok: true, from: { number: 1 } });
  });

  test("a trace with the name of a system file is still checked", async () => {
    const run = copy(bad);
    for (const file of filesOf(run)) renameSync(file, join(dirname(file), `._${basename(file)}`));
    expect(await verdictOf(run)).toMatchObject({ code: "TRACE_REFUSED" });
  });

  test("a last line that lacks more than its line end is still cut off", async () => {
    const run = changed(good, (text) => text.slice(0, -2));
    expect(await verdictOf(run)).toMatchObject({ code: "TRACE_TORN_TAIL" });
  });
});

const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${text}`, "utf16le");
const records = (text: string): readonly unknown[] =>
  text
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));
const through =
  (...command: readonly string[]) =>
  (text: string): Buffer =>
    execFileSync(command[0]!, command.slice(1), { input: text });

/** Runs the command in an error's advice, in the directory of the file. */
function followAdvice(said: string, file: string): void {
  const [, command = "false"] = /`([^`]+)`/.exec(said) ?? [];
  execFileSync("sh", ["-c", command], { cwd: dirname(file) });
}

/** Forms of one file: a word of the message, the programs that are needed, the change, and the suffix of the name. */
const otherForms: readonly (readonly [string, readonly string[], (text: string) => string | Buffer, string?])[] = [
  ["UTF-16", ["iconv"], utf16],
  ["UTF-16", ["iconv"], (text) => utf16(text).swap16()],
  ["twice with gzip", ["gzip"], (text) => gzipSync(gzipSync(text))],
  ["xz", ["xz"], through("xz", "-0"), ".xz"],
  ["zstd", ["zstd"], through("zstd"), ".zst"],
  ["bzip2", ["bzip2"], through("bzip2"), ".bz2"],
  ["JSON array", ["jq"], (text) => JSON.stringify(records(text), null, 2)],
  [
    "indented",
    ["jq"],
    (text) => records(text).reduce<string>((all, one) => `${all}${JSON.stringify(one, null, 2)}\n`, ""),
  ],
];

const blame = /cut|torn|corrupt|damaged|not valid JSON/i;

describe("another form is named, with the command that helps", () => {
  /** Returns what each command says about the path. */
  async function refusals(path: string): Promise<readonly string[]> {
    const target = join(newDirectory(), "new");
    const commands = [["verify"], ["verify", "--allow-torn"], ["trace", "show"]];
    commands.push(["trace", "export", "--audit", target], ["trace", "export", "--tla", target]);
    const said: string[] = [];
    for (const words of commands) {
      const { exit, stdout, stderr } = await blixard(...words, path);
      expect(exit, words.join(" ")).toBe(8);
      expect((stdout + stderr).replaceAll(path, "")).not.toMatch(blame);
      said.push(stdout + stderr);
    }
    expect(existsSync(target)).toBe(false);
    return said;
  }

  test.for(otherForms)("%s", async ([word, programs, change, suffix = ""], context) => {
    skipWithout(context, ...programs);
    const text = readFileSync(join(good, firstFile), "utf8");
    const file = write(join(newDirectory(), `it's NEW${suffix === "" ? ".jsonl" : suffix}`), change(text));
    const said = await refusals(file);
    for (const one of said) expect(one).toContain(word);
    followAdvice(said[0]!, file);
    expect(readFileSync(join(dirname(file), suffix === "" ? "NEW" : "it's NEW"), "utf8")).toBe(text);
  });

  test.for([
    ["UTF-16 without its mark", (text: string) => utf16(text).subarray(2)],
    ["UTF-32", through("iconv", "-t", "UTF-32")],
    ["base64", through("base64")],
  ] as const)("%s gets the one error for other bytes", async ([, change]) => {
    const file = write(join(newDirectory(), "trace.jsonl"), change(readFileSync(join(good, firstFile), "utf8")));
    for (const one of await refusals(file)) expect(one).toContain("the header of a node, in UTF-8");
  });

  test.for([
    ["run.tgz", "tar", "-czf"],
    ["run.tar", "tar", "-cf"],
    ["run.zip", "zip", "-qr"],
  ] as const)("%s, by its name or alone in a directory", async ([name, program, flags], context) => {
    skipWithout(context, program, program === "zip" ? "unzip" : "gzip");
    const file = join(newDirectory(), name);
    execFileSync(program, [flags, file, basename(good)], { cwd: dirname(good) });
    const said = [...(await refusals(file)), ...(await refusals(dirname(file)))];
    for (const one of said) expect(one).toContain(`a ${program} archive`);
    followAdvice(said[0]!, file);
    const warnings = [expect.stringContaining(`${file} was not read`)];
    expect(await verdictOf(dirname(file))).toMatchObject({ ok: true, ...sizeOf(good), warnings });
    expect((await blixard("verify", dirname(file), "--format", "junit")).stdout).toContain(
      `<system-err>${file} was not`,
    );
  });

  test("an export in place of traces", async () => {
    const file = join(newDirectory(), "q3.jsonl");
    await blixard("trace", "export", "--audit", file, good);
    for (const one of await refusals(file)) expect(one).toContain(`blixard trace check-export ${file} --unpack`);
  });

  test.each([
    ["not a trace", "hello"],
    ["not a trace", "<html>\n<p>Sign in</p>\n"],
    ["not a trace", '{"test":"a","node":"n1"}\n'],
    ["not a trace", '{\n  "name": "a"\n}\n'],
    ["not a trace", Buffer.from("\x89PNG\r\n\x1a\n\0\0\0\rIHDR", "latin1")],
    ["git lfs pull", "version https://git-lfs.github.com/spec/v1\noid sha256:4d7a\nsize 12345\n"],
    ["7z x", Buffer.from("7z\xbc\xaf\x27\x1c\0\x04", "latin1")],
  ])("%s: %j", async (words, content) => {
    const file = write(join(newDirectory(), basename(firstFile)), content);
    for (const one of await refusals(dirname(file))) expect(one).toContain(words);
  });

  test("an export that fails leaves no file", async () => {
    const target = join(newDirectory(), "new");
    const { exit } = await blixard("trace", "export", "--audit", target, samplePath("rejected/line-missing"));
    expect([exit, existsSync(target)]).toEqual([8, false]);
  });
});

describe("an export whose bytes were changed fails, and says how", () => {
  let text: string;
  beforeAll(async () => {
    const file = join(newDirectory(), "export");
    await blixard("trace", "export", "--audit", file, good);
    text = readFileSync(file, "utf8");
  });

  async function refusal(file: string): Promise<string> {
    const { exit, stderr } = await blixard("trace", "check-export", file);
    expect(exit).toBe(8);
    expect(stderr.replaceAll(file, "")).not.toMatch(blame);
    return stderr;
  }

  const reversible = [
    ...Object.entries(textChanges).map(([word, change]) => [word, [], change] as const),
    ...otherForms,
  ];

  test.for(reversible)("%s", async ([word, programs, change, suffix = ""], context) => {
    skipWithout(context, "awk", ...programs);
    const file = write(join(newDirectory(), suffix === "" ? "mailed" : `NEW${suffix}`), change(text));
    const said = await refusal(file);
    expect(said).toContain(word);
    followAdvice(said, file);
    expect(readFileSync(join(dirname(file), "NEW"), "utf8")).toBe(text);
  });

  test.each<[string, (text: string) => string]>([
    ["empty lines", (all) => `${all}\n`],
    ["white space", (all) => all.replaceAll("\n", " \n")],
    ["formatted again", (all) => all.replaceAll('":', '": ')],
    ["wrapped", (all) => all.replaceAll(/.{76}/g, "$&\n")],
    ["not an export", () => "hello"],
    ["`blixard verify`", () => readFileSync(join(good, firstFile), "utf8")],
  ])("%s", async (words, change) => {
    expect(await refusal(write(join(newDirectory(), "mailed"), change(text)))).toContain(words);
  });

  test("a directory is no export", async () => {
    expect(await blixard("trace", "check-export", good)).toMatchObject({
      exit: 2,
      stderr: expect.stringContaining("is a directory"),
    });
  });
});
