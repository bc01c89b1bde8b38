/** The deadline of a process that has none (`machine/model/bond.ts`). It fills the 15 digits of a lease file. */
export const noDeadlineMs = 999_999_999_999_999;
