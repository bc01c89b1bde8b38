import { expect, test } from "vitest";
import { imageWarnings } from "../../../../src/client/disks/imported-images.ts";
import type { ImageView } from "../../../../src/transport/messages.generated.ts";

const warnings = (holderNames: readonly string[], vms: readonly string[], machines = 3) =>
  imageWarnings([{ name: "app", builtIn: false, holderNames, vms } as ImageView], machines);

test("an image in use with one holder or none is a warning, if another machine could hold it", () => {
  expect(warnings(["n1"], ["db"])).toEqual([
    "only n1 holds image app, which VM db uses; copy it with `blixard image pull app --node NODE`",
  ]);
  expect(warnings([], ["db", "web"], 1)).toEqual([expect.stringContaining("no node holds image app, which 2 VMs use")]);
  expect([warnings(["n1", "n2"], ["db"]), warnings(["n1"], []), warnings(["n1"], ["db"], 1)].flat()).toEqual([]);
});
