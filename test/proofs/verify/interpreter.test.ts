/** `verify --interpret` is a second opinion: it generates no code, and has the same verdict on every sample. */

import { readdirSync } from "node:fs";
import { Worker } from "node:worker_threads";
import { afterEach, expect, test, vi } from "vitest";
import { Specification } from "../../../src/checker/tla/specification.ts";
import { GeneratedCode } from "../../../src/checker/tla/generated-code.ts";
import { verifyRuns } from "../../../src/checker/verify/check.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { samplePath } from "../../samples/sample-path.ts";
import { blixard } from "../../unit/cli/captured.ts";

afterEach(() => void vi.restoreAllMocks());

async function verdictOf(...args: readonly string[]): Promise<object> {
  const { exit, stdout } = await blixard("verify", "--json", ...args);
  return { exit, ...JSON.parse(stdout.replaceAll(/^\{"kind":"following".*\n/gm, "")), seconds: 0 };
}

const samples = ["accepted", "rejected"].flatMap((kind) =>
  readdirSync(samplePath(kind)).map((name) => [kind, name] as const),
);

test.each(samples)("%s/%s", async (kind, name) => {
  const generated = vi.spyOn(Specification.prototype, "generated");
  const interpreted = await verdictOf("--interpret", samplePath(kind, name));
  expect(generated).not.toHaveBeenCalled();
  expect(interpreted).toMatchObject({ kind, exit: kind === "accepted" ? 0 : 8 });
  expect(interpreted).toEqual(await verdictOf(samplePath(kind, name)));
});

test("a compiler that allows every step deceives `verify`, and not `verify --interpret`", async () => {
  vi.spyOn(GeneratedCode.prototype, "step").mockReturnValue((state) => state);
  // With this node, no specification that an earlier test has loaded is used again.
  const args = [samplePath("rejected/leader-without-votes"), "--lost", "ffffffff-0"];
  expect(await verdictOf(...args)).toMatchObject({ kind: "accepted" });
  const rejected = { kind: "rejected", event: { event: "BecomeLeader" } };
  expect(await verdictOf(...args, "--interpret")).toMatchObject(rejected);
  expect(await verdictOf(...args, "--interpret", "--follow")).toMatchObject(rejected);
});

test("threads use the interpreter, too", async () => {
  const sent = vi.spyOn(Worker.prototype, "postMessage");
  const options = { paths: [samplePath("accepted/networks")], specDirectory: ownSpecDirectory() };
  const stop = new AbortController();
  const checked = verifyRuns({ ...options, apart: true, interpret: true, signal: stop.signal });
  stop.abort();
  await checked;
  expect(sent.mock.calls).toMatchObject([[{ options: { interpret: true } }]]);
});
