/** The ids of nodes that a line contains. */

import type { TracedConfiguration, TraceLine } from "../event.ts";

/** Returns the nodes with which the line's node exchanges a message, and the members that the line lists. */
export function namedIn(line: TraceLine): readonly string[] {
  const peers = [...("from" in line ? [line.from] : []), ...("to" in line ? [line.to] : [])];
  const members = "voters" in line ? line.voters : [];
  const learners = "learners" in line ? line.learners : [];
  return [...peers, ...members, ...learners];
}

/** Returns the members of the configurations that the line's node has received, applied or kept. */
export function configuredIn(line: TraceLine): readonly string[] {
  const configurations: readonly TracedConfiguration[] = [
    ...("entries" in line ? line.entries.filter((entries) => entries.kind === "configuration") : []),
    ...("configurations" in line ? line.configurations : []),
    ...("configuration" in line ? [line.configuration] : []),
  ];
  return configurations.flatMap(({ voters, learners, outgoing = [] }) => [...voters, ...learners, ...outgoing]);
}
