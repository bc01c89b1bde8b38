/** The calls with which the page follows long work. */

import type { Call } from "./call.ts";

export const jobCalls: Readonly<Record<string, Call>> = {
  "Job.List": { is: "read", run: async ({ jobs }) => jobs.all },
  "Job.Dismiss": { is: "input", run: async ({ jobs, fields }) => (jobs.dismiss(fields.text("job")), {}) },
};
