/** The answer of `vm clone`, `vm restore` and `vm import`. */

import { textOf } from "../../../core/state-machine/texts/wording.ts";
import type { Answer } from "../../terminal/answer.ts";
import { vmChanged } from "../vms/vm-view.ts";
import { type CopiedVm, copyNotes } from "../../../client/backup/copy-notes.ts";

export function copyAnswer(copy: CopiedVm, done: string): Answer {
  const { json, text } = vmChanged(copy.spec.name, done, copy.created);
  return {
    json: { ...(json as object), leftOut: copy.leftOut },
    text,
    notes: copyNotes(copy, "--publish").map((note) => textOf(note)),
  };
}
