/** People read the names of nodes in answers, in place of their ids. */

import type { Answer } from "../terminal/answer.ts";
import { type NodeNames, mayNameNodes, withNodeNames } from "../../client/session/node-names.ts";

/** Returns the answer with names in its notes, and in its text if it `namesNodes`. Calls `ask` only if necessary. */
export async function namedAnswer(answer: Answer, ask: () => Promise<NodeNames>): Promise<Answer> {
  const { notes = [], namesNodes = false } = answer;
  if (!namesNodes && !notes.some(mayNameNodes)) return answer;
  const names = await ask();
  return {
    ...answer,
    notes: notes.map((note) => withNodeNames(note, names)),
    text: (paint) => {
      const text = answer.text(paint);
      return namesNodes && text !== null ? withNodeNames(text, names) : text;
    },
  };
}
