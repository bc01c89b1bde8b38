/** From this level on (`level.ts`), traces contain the terms of leases, and the reason for each kill and refusal. */
export const causeTraceLevel = 7;
