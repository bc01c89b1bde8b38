/** For each condition of `Images.tla`, a changed story is rejected with the name of its law (row D7). */

import { expect, test } from "vitest";
import type { TracedImageChange } from "../../../src/trace/lines/traced-image.ts";
import { append, type Files, find, isEvent, type Line } from "../../conformance/sample-files.ts";
import { name as vm, pool, secretKey, uuid } from "../simulation/ceph-operator.ts";
import { play, stories } from "../simulation/stories.ts";
import { applied, invariantBrokenBy } from "./changed-run.ts";

type Change = (files: Files) => unknown;
type Case = readonly [what: string, law: string, change: Change];

const writers = play(stories["ceph-writers"]);
const recovery = play(stories["ceph-recovery"]);

const changesIn = (files: Files) => applied<TracedImageChange>(files, "imageChanges");

const applies = (op: string) => (line: Line) =>
  (line["imageChanges"] as TracedImageChange[] | undefined)?.some((change) => change.op === op) === true;

function without(event: string): Change {
  return (files) =>
    files.forEach((lines, node) =>
      files.set(
        node,
        lines.filter((line) => line.event !== event),
      ),
    );
}

function inLine(event: string, fields: object): Change {
  return (files) => Object.assign(find(files, isEvent(event)).line, fields);
}

/** Changes what all nodes say about the entries with this command. */
function inEntries(op: string, fields: Partial<TracedImageChange>): Change {
  return (files) => changesIn(files).forEach((change) => change.op === op && Object.assign(change, fields));
}

/** Ends the run with a step on the image. It names the addresses of the first guest. */
function stepAfter(wanted: Parameters<typeof find>[1], event: string): Change {
  return (files) => {
    const { image, writers: admitted } = changesIn(files).find(({ guest }) => guest)!;
    const addresses = admitted.map(({ address }) => address);
    const fields = { FenceWriters: { addresses }, AdmitWriter: { address: addresses[0] } }[event];
    append(files, find(files, wanted), [{ event, vm, uuid, pool, image, ...fields }]);
  };
}

/** The entry before the first start opens a replacement, and the run ends with that start. */
function startDuringReplacement(files: Files): void {
  append(files, find(files, isEvent("LaunchVm", "n2")), []);
  const last = Math.max(...changesIn(files).map(({ index }) => index));
  for (const change of changesIn(files))
    if (change.index === last) Object.assign(change, { op: "shared-replace", replacing: true });
}

function invariantAfter(story: Files, change: Change): Promise<string> {
  const files = structuredClone(story);
  change(files);
  return invariantBrokenBy(files);
}

test.each<Case>([
  ["a fence that Ceph has not confirmed", "OneWriter", without("WritersFenced")],
  ["a fence that nobody has asked for", "OneWriter", without("FenceWriters")],
  ["a killed writer that leaves the row unfenced", "OneWriter", inLine("WriterEnded", { orderly: false })],
  ["the admission of a process that has not started after the fence", "OneWriter", without("OpenImage")],
  ["a guest that runs without an admission", "OneWriter", without("AdmitWriter")],
  ["a write before the address is committed", "OneWriter", stepAfter(isEvent("LaunchVm", "n2"), "AdmitWriter")],
  ["a target that fences its source", "OwnerIsNotFenced", stepAfter(isEvent("AwaitVm"), "FenceWriters")],
  ["a fence of an unknown address", "OwnerIsNotFenced", inLine("FenceWriters", { addresses: ["n9:0/9"] })],
  ["a start during a replacement", "NoMixtureStarts", startDuringReplacement],
  ["a replacement that another command closes", "NoMixtureStarts", inEntries("shared-replaced", { op: "writer-end" })],
  ["an image without a row", "ImageHasEntry", inLine("MakeImage", { image: "another" })],
  ["the creation of an image that is in use", "ImageHasEntry", stepAfter(isEvent("VmReady"), "MakeImage")],
  ["the deletion of an image that is in use", "ImageHasEntry", stepAfter(isEvent("VmReady"), "DeleteImage")],
  ["an entry that drops the image of a living VM", "ImageHasEntry", inEntries("shared-replace", { state: "dropped" })],
  ["a fence that another pool confirms", "ImageHasEntry", inLine("WritersFenced", { pool: "another" })],
  ["a node that omits a change", "VmsAgree", (files) => delete find(files, applies("shared-use")).line["imageChanges"]],
])("%s breaks %s", async (_what, invariant, change) => {
  expect(await invariantAfter(writers, change)).toBe(invariant);
});

const isRecovered = (line: Line): boolean => line["group"] === "meta-epoch-2" && line.event === "Apply";
const confirms = (line: Line): boolean => isRecovered(line) && "poolChanges" in line;

test.each<Case>([
  ...["MakeImage", "FenceWriters", "OpenImage", "AdmitWriter", "DeleteImage"].map((event): Case => [
    `${event} before the confirmation`,
    "UnconfirmedPoolRests",
    stepAfter(isRecovered, event),
  ]),
  ["a start before the metadata is read", "OneWriter", stepAfter(confirms, "OpenImage")],
  ["an entry that ends the doubt without the metadata", "OneWriter", inEntries("writer-found", { op: "writer-fence" })],
  ["a deletion without an entry of the new epoch", "ImageHasEntry", stepAfter(confirms, "DeleteImage")],
])("after a recovery, %s breaks %s", async (_what, invariant, change) => {
  expect(await invariantAfter(recovery, change)).toBe(invariant);
});

test("no line has the key of the pool", () => {
  expect(JSON.stringify([...writers, ...recovery])).not.toContain(secretKey);
});
