/** Texts that name the VM of another project (row Y8). */

import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { otherWorkloads, phrase, standardText, textOf } from "../../../../../src/core/state-machine/texts/wording.ts";
import { ForeignNames } from "../../../../../src/daemon/services/projects/foreign-names.ts";
import { anotherVm } from "../../../../../src/base/workload-name.ts";
import { UserError } from "../../../../../src/base/errors.ts";
import type { Phrase } from "../../../../../src/base/phrase.ts";

const scope = { hasName: (name = "") => name === "mine", isForeign: (name: string) => name === "theirs" };
const names = new ForeignNames(scope, []);

const phrasesAbout = (other: string) => [
  phrase("port-taken", "tcp", "0.0.0.0", 80, other),
  phrase("port-kept", "tcp 0.0.0.0:80", other),
  phrase("address-taken", "mine", "10.0.0.1", other, "br0"),
  phrase("address-in-network-taken", "mine", "10.0.0.1", other, "lan"),
  phrase("port-in-cluster-taken", "mine", "tcp 0.0.0.0:80", other),
  phrase("preempted", other, 2, 1),
  phrase("preempted-without-place", other, "no room"),
  phrase("waits-for-preemption", other, "mine", other),
  phrase("room-after-preemption", other, "mine", other),
];
const textsAbout = (other: string): readonly string[] => phrasesAbout(other).map((text) => textOf(text, 7));

test.each(["theirs", "deleted-since", "service/of-admin"])("no wording names %s", (other) => {
  for (const text of textsAbout(other).map((one) => names.fromText(one))) {
    expect(text).toContain(anotherVm);
    expect(text).not.toContain(other.replace("service/", ""));
  }
});

test.each(["theirs", "deleted-since", "service/of-admin"])("no phrase names %s, whatever its text is", (other) => {
  const answers = (text: string, said: Phrase, advice = text) => ({
    event: { text, phrase: JSON.stringify(said) },
    view: { advice, advicePhrase: JSON.stringify(said) },
    plan: JSON.stringify({ refusal: { message: text, phrase: said } }),
  });
  for (const [at, inner] of phrasesAbout(other).entries()) {
    const said = phrase("predicate", inner);
    const hidden = phrase("predicate", phrasesAbout(anotherVm)[at]!);
    const text = `${other} is in the way`;
    const shown = names.fromMessage(answers(text, said));
    expect(shown).toEqual(answers(textOf(hidden), hidden, standardText(hidden)));
    // A call that is passed on crosses two walls.
    expect(names.fromMessage(shown)).toEqual(shown);
    const error = names.fromError(new UserError("CONFLICT", text, {}, said));
    expect(error).toMatchObject({ message: textOf(hidden), phrase: hidden });
  }
});

test.each([
  { text: "theirs is near", phrase: '["of-a-later-release","theirs"]' },
  { text: "theirs is near", phrase: '["predicate",["of-a-later-release","theirs"]]' },
  { text: "theirs is near", phrase: '["theirs"' },
  { text: "theirs is near", phrase: '["vm-missing",7,"theirs"]' },
  { text: "VM theirs already exists", phrase: '["vm-exists","theirs"]' },
  { text: "it was preempted by theirs", phrase: '["predicate","was preempted by theirs"]' },
  { text: "", phrase: '["token","theirs"]' },
  { problems: [], problemPhrases: ['["token","theirs"]'] },
])("in case of doubt, the user gets no phrase: %j", (message) => {
  expect(JSON.stringify(names.fromMessage(message))).not.toContain("theirs");
});

test("each wording with several workloads says where the others are, or reaches no user of projects", () => {
  const folder = new URL("../../../../../src/core/state-machine/texts/", import.meta.url);
  const source = readdirSync(folder).map((file) => readFileSync(new URL(file, folder), "utf8"));
  const several = [...source.join("").matchAll(/^ {2}"?([a-z-]+)"?: \(([^)]*)\) =>/gm)]
    .filter(([, , values]) => /\b(?:vms|names|by|other): (?:readonly )?string/.test(values!))
    .map(([, name]) => name!);
  // These are about workers, or refuse calls that are closed to projects. "range-overlaps" names a network.
  expect(several.filter((name) => !(name in otherWorkloads)).sort()).toEqual([
    "bound-vms-kept",
    "bound-vms-stay",
    "copy-to-silent",
    "drain-cause",
    "failover-there",
    "image-in-use",
    "last-copy-there",
    "network-in-use",
    "not-preemptible",
    "not-preempting",
    "only-copy-there",
    "range-overlaps",
    "vm-names",
  ]);
});

test("the user's own VMs, a name that the user has sent, and ordinary words stay", () => {
  for (const text of [...textsAbout("mine"), "the VM needs 2 CPUs"]) expect(names.fromText(text)).toBe(text);
  expect(names.fromText("VM theirs is in the way")).toBe(`${anotherVm} is in the way`);
  expect(new ForeignNames(scope, ["theirs"]).fromText("VM theirs exists")).toBe("VM theirs exists");
});

test("names are removed from fields and from JSON, but not from the text of the user", () => {
  const record = {
    spec: { description: "beside VM theirs" },
    placement: { preempts: [{ vm: "theirs" }, { vm: "mine" }] },
    migration: { preemptedBy: "theirs" },
  };
  const reduced = { ...record, placement: { preempts: [{ vm: "mine" }] }, migration: { preemptedBy: anotherVm } };
  expect(names.fromMessage({ record, text: JSON.stringify(record) })).toEqual({
    record: reduced,
    text: JSON.stringify(reduced),
  });
});
