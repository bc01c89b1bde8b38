/** Texts that name the VM of another project (row Y8). */

import { expect, test } from "vitest";
import { phrase, textOf } from "../../../../../src/machine/texts/wording.ts";
import { anotherVm, ForeignNames } from "../../../../../src/node/services/projects/foreign-names.ts";

const scope = { hasName: (name = "") => name === "mine", isForeign: (name: string) => name === "theirs" };
const names = new ForeignNames(scope, []);

const textsAbout = (other: string): readonly string[] =>
  [
    phrase("port-taken", "tcp", "0.0.0.0", 80, other),
    phrase("port-kept", "tcp 0.0.0.0:80", other),
    phrase("address-taken", "mine", "10.0.0.1", other, "br0"),
    phrase("address-in-network-taken", "mine", "10.0.0.1", other, "lan"),
    phrase("port-in-cluster-taken", "mine", "tcp 0.0.0.0:80", other),
    phrase("preempted", other, 2, 1),
    phrase("preempted-without-place", other, "no room"),
    phrase("waits-for-preemption", other, "mine", other),
  ].map((text) => textOf(text, 7));

test.each(["theirs", "deleted-since", "service/of-admin"])("no wording names %s", (other) => {
  for (const text of textsAbout(other).map((one) => names.fromText(one))) {
    expect(text).toContain(anotherVm);
    expect(text).not.toContain(other.replace("service/", ""));
  }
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
