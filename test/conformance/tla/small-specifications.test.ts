import { expect, test } from "vitest";
import { parseConfiguration } from "../../../src/checker/tla/parse/configuration.ts";
import { showViolation } from "../../../src/checker/tla/search/counterexample.ts";
import { checkModel } from "../../../src/checker/tla/search/model.ts";
import { loadSpecification, type Specification } from "../../../src/checker/tla/specification.ts";
import { loadGrammar } from "../../../src/checker/verify/grammar.ts";
import { smallSpecifications } from "./small-specifications.ts";
import type { Violation } from "../../../src/checker/tla/search/search.ts";

const parse = await loadGrammar();

function nameOf(violation: Violation | undefined): string | undefined {
  if (violation === undefined) return undefined;
  if (violation.kind === "error") return violation.error.message;
  return violation.kind === "deadlock" ? "deadlock" : violation.name;
}

test.each(smallSpecifications)(
  "$name: $because",
  ({ modules, configuration: text, distinct, generated, depth, ended = false, refusal, violation, actions }) => {
    const configuration = parseConfiguration(text);
    const { constants, overrides, moduleOverrides, texts } = configuration;
    const open = (): Specification =>
      loadSpecification({
        root: "M",
        modules: new Map(Object.entries(modules)),
        constants,
        overrides,
        moduleOverrides,
        texts,
        parse,
      });
    if (refusal !== undefined) {
      expect(open).toThrow(refusal);
      return;
    }
    const specification = open();
    const search = checkModel(specification, configuration, { batch: 1 });
    let step = search.next();
    while (!step.done) step = search.next();
    const result = step.value;
    expect(nameOf(result.violation)).toBe(violation);
    expect(result.ended).toBe(ended);
    for (const [name, value] of Object.entries({ distinct, generated, depth }))
      if (value !== undefined) expect({ [name]: result[name as "distinct"] }).toEqual({ [name]: value });
    if (actions !== undefined)
      expect(showViolation(specification, configuration, result.violation!).trace.map(({ action }) => action)).toEqual(
        actions,
      );
  },
);
