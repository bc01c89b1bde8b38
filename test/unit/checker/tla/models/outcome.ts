import { UserError } from "../../../../../src/base/errors.ts";
import { runModel, type ModelRunOptions } from "../../../../../src/checker/verify/model/model-run.ts";
import { useForeignFiles } from "../../verify/foreign/foreign-files.ts";

export interface SmallModel extends Partial<ModelRunOptions> {
  /** The units of further modules by name. */
  readonly modules?: Readonly<Record<string, string>>;
}

/** Returns a function that checks a module M, and describes the result in one line. */
export function useOutcome(): (units: string, configuration: string, more?: SmallModel) => Promise<string> {
  const { moduleOf } = useForeignFiles();
  return async (units, configuration, { modules = {}, ...options } = {}) => {
    const others = Object.entries(modules).map(([name, text]) => [
      `${name}.tla`,
      `---- MODULE ${name} ----\n${text}\n====\n`,
    ]);
    const file = moduleOf(units, configuration, Object.fromEntries(others));
    try {
      const { violation, complete, distinct } = await runModel({ file, workers: 1, ...options });
      if (violation === undefined) return `${complete ? "complete" : "stopped"}: ${distinct}`;
      return `${violation.kind}: ${violation.error ?? violation.name ?? violation.trace.length}`;
    } catch (error) {
      if (error instanceof UserError) return `${error.code}: ${error.message}`;
      throw error;
    }
  };
}

/** A module that counts 0, 1, 2, 0, and its configuration. */
export const counter = "EXTENDS Integers, TLC\nVARIABLE n\nInit == n = 0\nNext == n' = (n + 1) % 3";
export const run = "INIT Init NEXT Next";
