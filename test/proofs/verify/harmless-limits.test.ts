/** Each reason in `harmless.ts` that says "is refused" is true. `harmless-limits.ts` has the lies. */

import { describe, expect, test } from "vitest";
import { verifyTraces } from "../../../src/checker/verify/check.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { samplePath } from "../../samples/sample-path.ts";
import { claims } from "./harmless-limits.ts";
import { reasons } from "./harmless.ts";
import { RecordedRun } from "./recorded-run.ts";

const texts = [...new Set(Object.values(reasons))];

test("each claim that a line is refused has a lie", () => {
  const withoutClaims = (text: string): string =>
    Object.keys(claims).reduce((rest, one) => rest.replace(one, ""), text);
  expect(texts.filter((text) => /\b(refuse|reject)(s|d|ed)?\b/.test(withoutClaims(text)))).toEqual([]);
});

test("each lie belongs to a claim that a reason makes", () => {
  expect(Object.keys(claims).filter((claim) => !texts.some((text) => text.includes(claim)))).toEqual([]);
});

describe.each(Object.entries(claims))("%s", (_claim, lies) => {
  test.for(lies.map((lie) => ({ lie, title: typeof lie === "string" ? lie : `${lie[1]} in ${lie[0]}` })))(
    "$title",
    async ({ lie }) => {
      if (typeof lie === "string") {
        const verdict = await verifyTraces({ paths: [samplePath("rejected", lie)], specDirectory: ownSpecDirectory() });
        return expect(verdict).toMatchObject({ kind: "rejected", code: expect.stringMatching(/REFUSED|VIOLATED/) });
      }
      const [name, event, edit] = lie;
      const run = new RecordedRun(name);
      edit(run);
      expect(await run.outcome()).toMatchObject({ kind: "rejected", event });
    },
  );
});
