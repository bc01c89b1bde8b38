/** Planted bugs of snapshots: what is sent and installed, and what happens to log, vote and configuration. */

import { configurationInForce, type RaftState } from "../../core/raft/state.ts";
import type { Row } from "../../log-store/storage.ts";
import type { PlantedBug } from "./planted-bug.ts";

/** Changes the rows that a node sends. */
function sending(change: (rows: readonly Row[]) => readonly Row[]): Required<Pick<PlantedBug, "changeNode">> {
  return {
    changeNode(node) {
      const serve = node.serveSnapshot.bind(node);
      node.serveSnapshot = (atLeastIndex, clock, done) =>
        serve(atLeastIndex, clock, (snapshot, servedAt) =>
          done({ ...snapshot, rows: change(snapshot.rows) }, servedAt),
        );
    },
  };
}

/** Returns the text with one digit changed. */
export function flipped(text: string): string {
  const at = text.search(/[0-8](?=[^0-9]*$)/);
  return at < 0 ? text : `${text.slice(0, at)}${Number(text[at]) + 1}${text.slice(at + 1)}`;
}

export const plantedSnapshots: readonly (() => PlantedBug)[] = [
  () => ({
    name: "snapshot-index-off-by-one",
    caughtBy: ["InstallSnapshot", "ApplySnapshot"],
    before: (_raft, event) =>
      event.kind === "snapshot-fetched"
        ? { ...event, snapshot: { ...event.snapshot, index: event.snapshot.index + 1 } }
        : event,
  }),
  () => ({
    name: "snapshot-under-the-current-term",
    caughtBy: ["InstallSnapshot"],
    before: (raft, event) =>
      event.kind === "snapshot-fetched" ? { ...event, snapshot: { ...event.snapshot, term: raft.currentTerm } } : event,
  }),
  () => {
    let last: RaftState | null = null;
    return {
      name: "vote-lost-with-a-snapshot",
      caughtBy: ["Restart"],
      before(raft, event) {
        last = raft;
        return event;
      },
      write(started) {
        if (started.write.replace !== true || last === null) return started;
        return {
          ...started,
          write: { ...started.write, hardState: { currentTerm: last.currentTerm, votedFor: null } },
        };
      },
    };
  },
  () => ({
    name: "snapshot-without-configuration",
    caughtBy: ["InstallSnapshot", "Resume", "Apply", "BecomePreCandidate", "HandlePreVoteRequest"],
    before(raft, event) {
      if (event.kind !== "snapshot-fetched") return event;
      const { configuration, index: configurationIndex } = configurationInForce(raft);
      return { ...event, snapshot: { ...event.snapshot, configuration, configurationIndex } };
    },
  }),
  () => ({
    name: "sessions-missing-from-snapshot",
    caughtBy: ["ApplySnapshot"],
    ...sending((rows) => rows.filter(({ table }) => table !== "session")),
  }),
  () => ({
    name: "damaged-row-of-a-snapshot-accepted",
    caughtBy: ["ApplySnapshot"],
    ...sending((rows) => rows.map((row, at) => (at === rows.length - 1 ? { ...row, value: flipped(row.value) } : row))),
  }),
];
