/** The level "Messages": all lines of a section, each with the line that has sent what it receives. */

import type { TraceLine } from "../../trace/event.ts";
import { MessageMatcher } from "../../trace/messages.ts";
import type { Timeline } from "../page-data.ts";
import { Bars } from "./bars.ts";
import { lineStep, mostRows, type NodeStep, type StepContext, withLanes } from "./step-context.ts";
import { lineSentence } from "./step-sentences.ts";

export function messageRows(lines: readonly TraceLine[], context: StepContext): Timeline {
  const { nameOf, events, checked } = context;
  const section = lines
    .filter(({ event }) => event !== "Header")
    .sort((a, b) => a.clock - b.clock || (a.node < b.node ? -1 : 1))
    .slice(0, mostRows);
  const matcher = new MessageMatcher();
  const leaders = new Bars();
  const rows = section.map((line, at): NodeStep => {
    if ("role" in line && line.role === "Leader") leaders.begin(line.node, "leads", at);
    else if ("role" in line) leaders.end(line.node, at);
    const entry = line.event === "AdvanceCommitIndex" ? line.commitIndex : undefined;
    const timeMs = events.find(({ index, kind }) => index === entry && kind !== "leader")?.timeMs;
    return { ...lineStep(line, context), text: lineSentence(line, nameOf), sender: matcher.match(line, at), timeMs };
  });
  return withLanes(rows, leaders.from(0, rows.length), nameOf, checked !== null);
}
