/** Gives projects their ids: a new one when it is created, and all others when the cluster reaches level 8. */

import type { Command } from "../../model/commands.ts";
import type { Decision, Write } from "../../model/decision.ts";
import { projectIdLevel } from "../../model/level.ts";
import type { Moment } from "../../model/moment.ts";
import type { ProjectIdentity, ProjectRecord } from "../../model/access/project-record.ts";
import type { EventRecord } from "../../model/records.ts";
import { withRows } from "../../state/forecast.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { firstHolders } from "../backups/scheduled-vms.ts";

/** Returns a project id. `position` distinguishes the projects that get their ids in the same entry. */
const idAt = ({ index, dateMs }: Moment, position: number): string => `${index}-${position}-${dateMs.toString(36)}`;

export function newIdentity(moment: Moment): ProjectIdentity {
  return { id: idAt(moment, 0), createdIndex: moment.index, createdMs: moment.dateMs };
}

/** Adds the ids to the decision that raises the cluster to their level. */
export function withProjectIds(state: ReplicatedState, command: Command, decision: Decision, moment: Moment): Decision {
  if (command.kind !== "cluster-level" || command.level !== projectIdLevel) return decision;
  if (!decision.accepted || decision.writes.length === 0) return decision;
  const creations = latestCreations(state);
  const projects = new Map(
    state.projects.keys().map((name, position): [string, ProjectRecord] => {
      const { index: createdIndex = 0, timeMs: createdMs = 0 } = creations.get(name) ?? {};
      return [name, { ...state.projects.get(name), identity: { id: idAt(moment, position), createdIndex, createdMs } }];
    }),
  );
  const writes = [...projects].map(([key, record]): Write => ({ table: "project", key, record }));
  const schedules = firstHolders({ ...state, projects: withRows(state.projects, projects) });
  return { ...decision, writes: [...decision.writes, ...writes, ...schedules] };
}

function latestCreations({ events }: ReplicatedState): ReadonlyMap<string, EventRecord> {
  const all = events.keys().flatMap((key) => events.peek(key) ?? []);
  const creations = all.filter(({ kind, what }) => kind === "project" && what === "created");
  return new Map(creations.map((event) => [event.subject, event]));
}
