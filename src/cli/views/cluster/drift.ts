/** Clock drift as users write it: `0.1%`. */

import { UserError } from "../../../base/errors.ts";

/** Returns the drift in millionths. Throws `UserError INVALID_ARGUMENT`. */
export function parseDrift(text: string): number {
  const [, percent] = /^(\d+(?:\.\d+)?)%$/.exec(text) ?? [];
  const ppm = Math.ceil(Number(percent) * 10_000 - 1e-6);
  if (percent !== undefined && ppm >= 1 && ppm <= 200_000) return ppm;
  throw new UserError(
    "INVALID_ARGUMENT",
    `${JSON.stringify(text.slice(0, 40))} is not a valid clock drift: it must be between 0.0001% and 20%`,
    {
      next: "Give a percentage, for example 0.1%.",
    },
  );
}
