/** The flags that name a period. `parsePeriod` reads their values. */

import { Flags } from "@oclif/core";

export const periodFlags = {
  from: Flags.string({
    description: "Start of the period: 2026-07-01, 2026-07, 2026-07-01T14:30, yesterday, or 30d ago as 30d. In UTC.",
    helpValue: "TIME",
  }),
  to: Flags.string({ description: "End of the period. A day or a month counts in full.", helpValue: "TIME" }),
};
