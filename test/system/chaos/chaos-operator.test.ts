/** Random commands of operators between kills and restarts (row T4). `npm run chaos -- --operator` runs longer. */

import { expect, it } from "vitest";
import type { OperatorReport } from "../../chaos/operator.ts";
import { chaos } from "../support/chaos-program.ts";

it("the cluster settles after random commands and a kill, and its traces are accepted", async () => {
  // The seed is fixed, so that the first fault comes before the last command.
  const round = ["--minutes", "0", "--commands", "7", "--seed", "37"];
  const report = await chaos<OperatorReport>(["--operator", "--driver", "process", ...round]);
  expect(report.problems).toEqual([]);
  const [first] = report.rounds;
  expect(first?.traces).toMatch(/^Accepted: /);
  expect(first?.faults).toBeGreaterThan(0);
  expect(Object.values(first?.commands ?? {}).filter(({ done }) => done > 0).length).toBeGreaterThan(0);
}, 900_000);
