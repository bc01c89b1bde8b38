/** Reads the fields of a VM that contain JSON. */

import { parseJson } from "../../base/json.ts";
import type { VmExit } from "../../core/state-machine/model/records.ts";
import type { VmView } from "../../transport/messages.generated.ts";

/** Describes how a VM ended. */
export function exitText(exit: string): string | null {
  const ended = parsed<VmExit>(exit);
  if (ended === null) return null;
  const { how, code, signal } = ended;
  return [how, code !== null && `code ${code}`, signal !== null && `signal ${signal}`].filter(Boolean).join(", ");
}

/** Returns the details that the daemon sends as JSON. */
export function detailsIn<Details>({ details }: VmView): Details | null {
  return parsed<Details>(details);
}

export function parsed<T>(json: string): T | null {
  return json === "" ? null : (parseJson<T>(json) ?? null);
}
