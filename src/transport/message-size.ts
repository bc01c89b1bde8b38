/** The size of an item of a list on the wire, for pages that must fit into a message. */

import { type VmView, writeVmView } from "./messages.generated.ts";
import { encode, type Init } from "./wire.ts";

export function vmViewBytes(view: Init<VmView>): number {
  return encode(writeVmView, view).length;
}
