/** How a target in S3 is reached if no schedule describes it. */

import { UserError } from "../../base/errors.ts";
import { flag, withFlags } from "../../base/flagged-text.ts";
import type { S3Access } from "../../core/state-machine/model/disks/schedule-record.ts";

export interface TargetFlags {
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
}

/** Returns how to reach a target in S3; undefined for a directory. There is no default for endpoint and key. */
export function accessOf(
  target: string,
  { endpoint, region }: TargetFlags,
  key = keyInEnvironment(),
): S3Access | undefined {
  if (!target.startsWith("s3:")) {
    if ((endpoint ?? region) === undefined) return undefined;
    throw new UserError(
      "INVALID_ARGUMENT",
      withFlags`${flag("endpoint")} and ${flag("region")} are for a target in S3`,
      {
        next: "Name one as s3://BUCKET/PREFIX, or leave them out.",
      },
    );
  }
  if (endpoint !== undefined && key !== null) return { endpoint, region: region ?? "us-east-1", ...key };
  throw new UserError(
    "INVALID_ARGUMENT",
    `${target} needs ${endpoint === undefined ? "an endpoint" : "an S3 access key"}`,
    {
      next: withFlags`Give ${flag("endpoint")} URL, and set BLIXARD_S3_ACCESS_KEY and BLIXARD_S3_SECRET_KEY.`,
    },
  );
}

/** Arguments would be visible to all users of the machine. */
export function keyInEnvironment(): Pick<S3Access, "accessKey" | "secretKey"> | null {
  const { BLIXARD_S3_ACCESS_KEY: accessKey, BLIXARD_S3_SECRET_KEY: secretKey } = process.env;
  return accessKey && secretKey ? { accessKey, secretKey } : null;
}
