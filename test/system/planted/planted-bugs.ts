/**
 * Turns a planted bug into a test: real daemons run with the bug, the test proves without their traces that it has
 * happened, and the unchanged `verify` must reject the run. Unlike the simulator, this also finds a trace line that
 * says something else than the code has done.
 */

import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeAll, expect, test } from "vitest";
import { skipWithout } from "../../optional-programs.ts";
import { endProcessesIn } from "../support/own-processes.ts";
import { useRun } from "../support/run.ts";
import { PlantedCluster } from "./planted-cluster.ts";
import { type Patch, PrivateProgram } from "./private-program.ts";

interface Provocation {
  readonly patches: readonly Patch[];
  /** Programs that `provoke` needs. */
  readonly needs?: readonly string[];
  /** Makes the bug happen, and fails if it does not. It must not read traces. */
  provoke(cluster: PlantedCluster): Promise<void>;
}

interface Rejection {
  /** The law that the rejection must name. */
  readonly law: string;
  /** The events of which the rejected line must be one. */
  readonly rejectedAt: readonly string[];
  /** What the sentence of the rejection must say: the node with the bug, and what it has done. */
  readonly says: RegExp;
}

/** A bug that only omits a step breaks no law. The verdict must then have this one warning. */
export type PlantedBug = Provocation & (Rejection | { readonly warns: RegExp });

/** Returns the function with which the calling test file declares its bugs. */
export function usePlantedBugs(): (title: string, bug: PlantedBug) => void {
  // The run does not know the clusters, so it keeps their traces from the check at the end of all tests.
  const run = useRun();
  let program: PrivateProgram;
  beforeAll(() => {
    program = new PrivateProgram(join(run.directory, "program"));
  });
  afterEach(() => endProcessesIn(run.directory));

  return (title, { patches, needs = [], provoke, ...wanted }) =>
    test(`${title}: verify ${"warns" in wanted ? "warns" : `rejects the run with ${wanted.law}`}`, async (context) => {
      program.plant(patches);
      skipWithout(context, ...needs);
      const cluster = new PlantedCluster(mkdtempSync(join(run.directory, "cluster-")), program.directory);
      await provoke(cluster);
      const traces = await cluster.end();
      const { status, json: verdict, stderr } = await run.cli(["verify", ...traces, "--json"]);
      const said = `verify ${traces.join(" ")}: ${verdict?.kind}\n${verdict?.explanation?.sentence ?? stderr}`;
      if ("warns" in wanted)
        return expect([status, verdict.warnings], said).toEqual([0, [expect.stringMatching(wanted.warns)]]);
      const { law, rejectedAt, says } = wanted;
      expect(status, said).toBe(8);
      expect(["TRACE_REFUSED", "INVARIANT_VIOLATED"], said).toContain(verdict.code);
      expect(verdict.explanation.law, said).toBe(law);
      expect(rejectedAt, said).toContain(verdict.event.event);
      expect(verdict.explanation.sentence, said).toMatch(says);
    });
}
