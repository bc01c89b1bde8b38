/** A step of the week. */

import type { Changes, Inspection } from "./inspection.ts";
import type { Site } from "./site.ts";

export interface Step extends Changes {
  readonly name: string;
  readonly run: (site: Site, inspection: Inspection) => Promise<void>;
}
