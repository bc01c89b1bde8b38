/**
 * Builds the program before the tests, unless BLIXARD_UNDER_TEST names an installation. At the end, verifies the traces
 * of all clusters.
 */

import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestProject } from "vitest/node";
import { memoryDirectory } from "./memory-disk.ts";
import { blixard, programUnderTest } from "./program.ts";

declare module "vitest" {
  interface ProvidedContext {
    /** The directory to which the clusters move their traces. */
    readonly traces: string;
    /** The directory for the Debian packages of this run. It does not exist until a test needs them. */
    readonly packages: string;
  }
}

export default async function setup(project: TestProject): Promise<() => Promise<void>> {
  if (process.env["BLIXARD_UNDER_TEST"] === undefined) {
    const { build } = (await import(`${programUnderTest}/bin/build/build.js`)) as { build: () => Promise<void> };
    await build();
  }
  const scratch = mkdtempSync(join(tmpdir(), "blixard-traces-"));
  const traces = join(scratch, "runs");
  project.provide("traces", traces);
  const inMemory = memoryDirectory("blixard-packages-");
  const packages = join(inMemory, "made");
  project.provide("packages", packages);
  return async () => {
    rmSync(inMemory, { recursive: true, force: true });
    if (!existsSync(traces) || (await areAccepted(traces))) return rmSync(scratch, { recursive: true, force: true });
    process.stdout.write(`The traces of this test run are kept in ${traces}\n`);
    process.exitCode = 1;
  };
}

/**
 * Checks that the specification allows every line of every cluster (row T4). One process verifies all traces, because
 * the start takes most of the time for a small one.
 */
async function areAccepted(traces: string): Promise<boolean> {
  const { status, stdout, stderr } = await blixard(["verify", traces], { deadlineMs: 600_000 });
  // Some tests let a guest outlive its deadline on purpose.
  const isUnconfirmed = status === 8 && stdout.includes("\nNot confirmed (UNDECIDED): ");
  const isAccepted = (status === 0 || isUnconfirmed) && stdout.startsWith("Accepted: ");
  process.stdout.write(
    isAccepted ? `${stdout.split("\n")[0]}\n` : `The traces of this test run were NOT ACCEPTED\n${stdout}${stderr}\n`,
  );
  return isAccepted;
}
