/** One mutant of a real driver, from the build to the verdict. `npm run mutants:drivers` tries a sample. */

import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { missingForSealedSite } from "./sealed-site.ts";

const program = fileURLToPath(new URL("driver-program.ts", import.meta.url));
const missing = missingForSealedSite();

test.skipIf(missing !== null)(
  "a driver that tells QEMU to stop, not to continue, does harm",
  { timeout: 900_000 },
  async () => {
    const flags = ["--scenario", "pauses", "--only", '"cont")` to "stop"', "--count", "1", "--json"];
    // The program first requires that the judge and `verify` accept the same scenario without a mutant.
    const { stdout } = await promisify(execFile)(process.execPath, [program, ...flags]);
    const [trial] = stdout.split("\n");
    expect(JSON.parse(trial!)).toMatchObject({
      rule: "swap-constant",
      // The worker kills the guest when it gives up the resume. On a busy machine, the judge waits that long.
      kind: expect.stringMatching(/^(?:stays down|needless kill)$/),
      outcome: expect.stringMatching(/^(?:listed|rejected)$/),
    });
  },
);
