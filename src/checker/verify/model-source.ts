import { existsSync, readdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { UserError } from "../../base/errors.ts";
import { readTextFileSync } from "../../base/os/text-file.ts";
import {
  type Configuration,
  ConfigurationError,
  configurationSection,
  parseConfiguration,
} from "../tla/parse/configuration.ts";
import { loadSpecification, type Specification, type SpecificationInput, TlaError } from "../tla/specification.ts";
import { located } from "../tla/values/fault.ts";
import { diskHost } from "./disk-host.ts";
import { loadGrammar } from "./grammar.ts";

/** The text of a specification and its configuration, which can be passed to a thread. */
export interface ModelSource {
  /** The name of the root module. */
  readonly root: string;
  readonly modules: ReadonlyMap<string, string>;
  readonly configuration: string;
  /** Path of the configuration, for messages. */
  readonly configurationFile: string;
  /** Directory of the modules. */
  readonly directory: string;
}

export interface OpenModel {
  readonly specification: Specification;
  readonly configuration: Configuration;
}

/**
 * Reads `file`, the modules in the same directory, and the configuration. By default the configuration has the same
 * name as `file`.
 */
export function readModel(file: string, configurationFile = file.replace(/(\.tla)?$/, ".cfg")): ModelSource {
  const path = file.endsWith(".tla") ? file : `${file}.tla`;
  const directory = dirname(path);
  if (!existsSync(path))
    throw new UserError("INVALID_ARGUMENT", `there is no file ${path}`, {
      next: "Name the .tla file of a specification.",
    });
  if (!existsSync(configurationFile)) {
    const next =
      "Write a .cfg file beside the specification (INIT, NEXT, INVARIANT, CONSTANT), or name one with --config.";
    throw new UserError("INVALID_ARGUMENT", `there is no configuration ${configurationFile}`, { next });
  }
  const files = readdirSync(directory).filter((name) => name.endsWith(".tla"));
  const modules = new Map(files.map((name) => [basename(name, ".tla"), readTextFileSync(join(directory, name))]));
  return {
    root: basename(path, ".tla"),
    modules,
    configuration: readConfiguration(configurationFile),
    configurationFile,
    directory,
  };
}

/** Reads a `.cfg` file, or the configuration in a `.tla` file. */
function readConfiguration(file: string): string {
  const text = readTextFileSync(file);
  if (!file.endsWith(".tla")) return text;
  const name = basename(file, ".tla");
  const section = configurationSection(text, name);
  if (section !== undefined) return section;
  throw new UserError("INVALID_ARGUMENT", `${file} has no section ---- CONFIG ${name} ----`, {
    next: "Name a .cfg file with --config.",
  });
}

/**
 * Loads the specification as TLC would, except for `changes`. Throws `SPEC_INVALID` with module and line if it has an
 * error.
 */
export async function openModel(
  source: ModelSource,
  print?: (text: string) => void,
  changes: Partial<
    Pick<SpecificationInput, "host" | "texts" | "hasLargeIntegers" | "tracksBranches" | "constants" | "overrides">
  > = {},
): Promise<OpenModel> {
  const parse = await loadGrammar();
  return saidWhere(source, () => {
    const { root, modules } = source;
    const configuration = parseConfiguration(source.configuration);
    const { constants, overrides, moduleOverrides, texts } = configuration;
    const specification = loadSpecification({
      root,
      modules,
      constants,
      overrides,
      moduleOverrides,
      texts,
      parse,
      host: diskHost(print),
      ...changes,
    });
    return { specification, configuration };
  });
}

/** A misspelled name would leave a definition as it is. TLC says nothing then. */
export function unusedValueWarnings({ specification, configuration }: OpenModel): readonly string[] {
  return specification.unusedValues
    .filter((name) => configuration.constants.has(name))
    .map((name) => `the value of ${name} is not used: the module has no such name`);
}

/** Returns the text of an error after its file path in `directory`, line and column. */
export function mistakeText({ module, line, column, what }: TlaError, directory: string): string {
  return module === "" ? what : `${join(directory, `${module}.tla`)}:${line}:${column}: ${what}`;
}

/** Runs `work` and converts errors in the specification to `UserError`. */
export function saidWhere<T>(source: Pick<ModelSource, "configurationFile" | "directory">, work: () => T): T {
  try {
    return work();
  } catch (thrown) {
    const error = located(thrown, undefined);
    if (error instanceof ConfigurationError)
      throw new UserError("SPEC_INVALID", `${source.configurationFile}: ${error.message}`);
    if (error instanceof TlaError) throw new UserError("SPEC_INVALID", mistakeText(error, source.directory));
    throw error;
  }
}
