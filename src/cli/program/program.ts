/** Runs the command line: from arguments to an exit status. */

import "./environment.ts";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type Command, Config, type Interfaces, run } from "@oclif/core";
import { readBuildInfo } from "../../base/os/build-info.ts";
import { refuseDamagedWords } from "../terminal/damaged-words.ts";
import { refuseUnexpandedPaths } from "../flags/unexpanded-path.ts";
import { failureOf } from "../session/failure.ts";
import { writeLine } from "../terminal/output.ts";
import { printError } from "../../base/os/journal.ts";
import { exitOfService } from "../terminal/service-manager.ts";
import { UserError, exitStatus } from "../../base/errors.ts";
import { commandsWithFlagGroups, flagsForHelp } from "./flag-help.ts";
import { intendedCommands } from "./intended-command.ts";
import { registry } from "./registry.ts";
import { rootHelp, topics } from "./root-help.ts";
import { inputErrorOf } from "../../client/settings/usage-error.ts";
import { intendedUsage } from "./intended-usage.ts";

/**
 * Runs the command in `argv`. `root` is the directory of package.json. Resolves to the exit status, and never rejects.
 */
export async function runProgram(given: readonly string[], root: string): Promise<number> {
  if (given[0]?.startsWith("__complete") === true) {
    const offered = (await import("./offered-words.ts")).offerWords(given);
    if (offered !== null) return offered;
  }
  const argv = withUsualFlags(given);
  const { id, rest } = findCommand(argv);
  try {
    if (given[0] === "__provider") return await provide();
    refuseDamagedWords(given);
    if (id !== null && !wantsHelp(rest)) return await start(id, rest, root);
    await explain(argv, root);
    return exitStatus.ok;
  } catch (thrown) {
    return fail(thrown, argv, id);
  }
}

/** Runs as the provider, for the script that `provider install` writes. */
async function provide(): Promise<number> {
  await (await import("../provider/plugin-server.ts")).servePlugin();
  return exitStatus.ok;
}

/** Translates other ways to ask for the help and the version. */
function withUsualFlags(given: readonly string[]): readonly string[] {
  const [first, ...others] = given;
  if (first === "help" || first === "-h") return [...others, "--help"];
  return first === "version" ? ["--version", ...others] : given;
}

/** Returns the command that the first words name. If several match, the longest one counts. */
export function findCommand(argv: readonly string[]): { readonly id: string | null; readonly rest: readonly string[] } {
  const [first = "", second = ""] = argv;
  if (Object.hasOwn(registry, `${first}:${second}`)) return { id: `${first}:${second}`, rest: argv.slice(2) };
  return Object.hasOwn(registry, first) ? { id: first, rest: argv.slice(1) } : { id: null, rest: argv };
}

/** Runs a command. It may resolve to an exit status; otherwise the status is 0. */
async function start(id: string, rest: readonly string[], root: string): Promise<number> {
  const { command, config } = await prepare(id, root);
  await refuseUnexpandedPaths(command, rest);
  const status: unknown = await command.run([...rest], config).catch((thrown: unknown) => {
    const question = intendedUsage(command, rest, thrown);
    if (question === null) throw thrown;
    throw inputErrorOf(thrown, `${question} See \`blixard ${id.replace(":", " ")} --help\`.`) ?? thrown;
  });
  return typeof status === "number" ? status : exitStatus.ok;
}

/** A command, and what oclif needs to run it. */
export async function prepare(
  id: string,
  root: string,
): Promise<{ readonly command: Command.Class; readonly config: Config }> {
  const command = await load(id);
  return { command, config: await Config.load({ root, plugins: new Map([["blixard", pluginOf(root, [command])]]) }) };
}

/** Prints the version or the help of oclif. Help loads every command; running a command loads only that one. */
async function explain(argv: readonly string[], root: string): Promise<void> {
  const words = argv.slice(0, 2).filter((word) => !word.startsWith("-"));
  const onlyFlags = words.length === 0 || argv[0]?.startsWith("-") === true;
  if (onlyFlags && argv.length > 0 && !wantsHelp(argv) && argv[0] !== "--version") {
    throw new UserError("INVALID_ARGUMENT", `a command must come before ${argv[0]}`, { next: "See `blixard --help`." });
  }
  if (words.length > 0 && !isKnown(words)) throw unknownCommand(words, argv);
  if (argv[0] === "--version") return writeLine(versionLine());
  const commands = await Promise.all(Object.keys(registry).map(load));
  if (words.length === 0) {
    const summaries = [
      ...topics.map(({ name, description }) => [name, description] as const),
      ...commands.filter(({ id }) => !id.includes(":")).map(({ id, summary = "" }) => [id, summary] as const),
    ];
    return writeLine(rootHelp(new Map(summaries)));
  }
  await run([...argv], { root, plugins: new Map([["blixard", pluginOf(root, commands)]]) });
}

function versionLine(): string {
  const { version, commit } = readBuildInfo();
  const origin = commit === null ? "not built" : commit === "" ? "built outside of git" : `commit ${commit}`;
  return `blixard/${version} ${process.platform}-${process.arch} node-${process.version} ${origin}`;
}

function isKnown(words: readonly string[]): boolean {
  const [first = "", second] = words;
  const isTopic = topics.some(({ name }) => name === first);
  return findCommand(words).id !== null || (isTopic && second === undefined);
}

function unknownCommand(words: readonly string[], argv: readonly string[]): UserError {
  const guesses = intendedCommands(argv.filter((word) => !word.startsWith("-"))).map(
    (command) => `\`blixard ${command}\``,
  );
  const known = topics.some(({ name }) => name === words[0]) ? `blixard ${words[0]} --help` : "blixard --help";
  return new UserError("INVALID_ARGUMENT", `there is no command ${JSON.stringify(words.join(" "))}`, {
    next: guesses.length === 0 ? `See \`${known}\`.` : `Did you mean ${guesses.join(" or ")}? See \`${known}\`.`,
  });
}

async function fail(thrown: unknown, argv: readonly string[], id: string | null): Promise<number> {
  const { exit, text, json } = failureOf(thrown, ["blixard", ...(id?.split(":") ?? [])].join(" "));
  if (json !== null && beforeDashes(argv).includes("--json")) await writeLine(JSON.stringify(json, null, 2));
  if (text !== "") printError(text);
  return exitOfService(json?.error.code, exit);
}

function wantsHelp(argv: readonly string[]): boolean {
  return beforeDashes(argv).includes("--help");
}

function beforeDashes(argv: readonly string[]): readonly string[] {
  const end = argv.indexOf("--");
  return end < 0 ? argv : argv.slice(0, end);
}

async function load(id: string): Promise<Command.Class> {
  const { default: command } = await (registry[id]?.() ?? Promise.reject(new Error(`no command ${id}`)));
  command.id = id;
  return command;
}

/** The program as a plugin of oclif. Its commands are given, so oclif searches no directory. */
function pluginOf(root: string, classes: readonly Command.Class[]): Interfaces.Plugin {
  const pjson = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as Interfaces.PJSON & {
    name: string;
    version: string;
  };
  const commands = classes.map((command) => loadable(command));
  return {
    _base: "",
    alias: pjson.name,
    commandIDs: commands.map(({ id }) => id),
    commands,
    commandsDir: undefined,
    findCommand: (id: string) => load(id),
    hasManifest: false,
    hooks: {},
    isRoot: true,
    load: async () => {},
    moduleType: "module",
    name: pjson.name,
    options: { root },
    pjson,
    root,
    topics,
    type: "core",
    valid: true,
    version: pjson.version,
  } as Interfaces.Plugin;
}

/** Returns a command in the form that the help of oclif needs. */
function loadable(command: Command.Class): Command.Loadable {
  const { id, summary, description, examples, usage, args, strict, hidden } = command;
  const flags = { ...command.baseFlags, ...command.flags };
  const content = {
    id,
    summary,
    description,
    examples,
    usage: commandsWithFlagGroups.includes(id) ? `${id.replace(":", " ")} NAME [FLAGS]` : usage,
    args: withNames(args),
    strict,
    hidden,
    flags: flagsForHelp(id, flags),
  };
  return { ...content, aliases: [], hiddenAliases: [], load: async () => command } as unknown as Command.Loadable;
}

function withNames(definitions: object): object {
  return Object.fromEntries(Object.entries(definitions).map(([name, definition]) => [name, { ...definition, name }]));
}
