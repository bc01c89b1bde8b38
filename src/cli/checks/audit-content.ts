/** Gathers the content of an export from the cluster. */

import { basename, join } from "node:path";
import type { ExportJob } from "../../audit/export-job.ts";
import type { ExportContent } from "../../audit/export-writer.ts";
import {
  clusterForm,
  type ClusterHead,
  type ExportGap,
  type ExportMember,
  type ExportProtection,
  type ExportRole,
} from "../../audit/records.ts";
import { ProtectionTimeline } from "../../audit/protection-timeline.ts";
import { RoleTimeline } from "../../audit/role-timeline.ts";
import { UserError } from "../../base/errors.ts";
import type { DaemonSession } from "../../client/session/daemon-session.ts";
import { freezeEventLevel } from "../../core/state-machine/model/level.ts";
import { buildText, readBuildInfo } from "../../base/os/build-info.ts";
import { runToExport } from "../../trace/reading/cluster-runs.ts";
import { openRun } from "../../trace/reading/merge.ts";
import { nameAmong } from "../../trace/render.ts";
import { parseTraceFileName } from "../../trace/trace-file-name.ts";
import { findRuns } from "../../trace/reading/trace-files.ts";
import type { TraceGap } from "../../trace/transfer/trace-period.ts";
import { verifyTraces } from "../../checker/verify/check.ts";
import { specificationHash } from "../../checker/verify/checkpoints/continuation.ts";
import { ownSpecDirectory } from "../../checker/verify/load-specification.ts";
import { type FetchedEvents, fetchEvents } from "./audit-events.ts";
import { type PeriodTraces, withPeriodTraces } from "./period-traces.ts";

interface FetchedRoles {
  readonly roles: readonly ExportRole[];
  readonly hasAllRoles: boolean;
  /** When the cluster was founded. Null if the event log does not reach back so far. */
  readonly foundedMs: number | null;
  /** The cluster has had its present level at least since this time. */
  readonly levelSinceMs: number;
}

interface FetchedLog extends FetchedRoles {
  readonly events: FetchedEvents;
  readonly protections: readonly ExportProtection[];
}

/**
 * Gaps in the event log that hide nothing relevant. `recovered`: the lost changes were undone. `unconfirmed`: there is
 * no leader, so only the very latest events may be missing.
 */
const harmlessGaps = ["recovered", "unconfirmed"];

export interface ContentPorts {
  readonly connect: () => DaemonSession;
  readonly warn: (text: string) => void;
}

/** The events and lines can be read until `use` has resolved. */
export async function withExportContent(
  job: ExportJob,
  { connect, warn }: ContentPorts,
  use: (content: ExportContent) => Promise<void>,
): Promise<void> {
  // Fetch the events before the traces, so that the traces contain the steps of every event.
  const session = connect();
  const fetchedLog = await fetchEventLog(session, job).finally(() => session.close());
  const { events, roles, protections, hasAllRoles, foundedMs } = fetchedLog;
  // Omit the checkpoint of a redacted or single-group export: it contains names, and hashes of all groups' lines.
  const withoutCheckpoint = job.redact || job.group !== null;
  const period = { fromMs: job.fromMs ?? 0, toMs: job.toMs ?? 0 };
  await withPeriodTraces({ connect, timeoutMs: undefined, ...period, withoutCheckpoint }, async (fetched) => {
    const traces = { ...fetched, gaps: [...fetched.gaps, ...(await gapsOfPowerCuts(fetched.paths))] };
    const head = { ...headOf(job, traces, events), foundedMs, hasAllRoles };
    const gaps = [...lineGaps(traces, withoutCheckpoint), ...events.gaps];
    for (const warning of [...traces.warnings, ...gaps.map((gap) => gapText(gap, head.members))]) warn(warning);
    const lines = linesOf(traces, warn);
    const checkpoint = traces.checkpoint?.text ?? "";
    const { acknowledgements } = job;
    return use({ head, checkpoint, gaps, acknowledgements, roles, protections, events: events.events, lines });
  });
}

async function fetchEventLog(session: DaemonSession, job: ExportJob): Promise<FetchedLog> {
  const events = await fetchEvents(session, job, join(job.directory, "events.gz"));
  const roles = await fetchRoles(session, job);
  const { foundedMs } = roles;
  // A period before the founding can still have events if the founder's clock was ahead.
  if (foundedMs === null || (job.toMs ?? Infinity) > foundedMs || events.lastMs > 0)
    return { events, ...roles, protections: await fetchProtections(session, job, endOf(job, events), roles) };
  const founding = new Date(foundedMs).toISOString();
  throw new UserError("INVALID_ARGUMENT", `the period ends before the cluster existed: it was founded at ${founding}`, {
    next: "Give a later period, or ask the cluster that ran at that time.",
  });
}

/** Finds the gaps of power cuts. Line numbers do not show them, so this runs the check if any node has restarted. */
async function gapsOfPowerCuts(paths: readonly string[]): Promise<readonly TraceGap[]> {
  const files = findRuns(paths).flatMap((run) => run.files);
  const mayRestart = (path: string): boolean => {
    const name = parseTraceFileName(basename(path));
    return name?.part === 1 && name.incarnation > 1;
  };
  if (!files.some(mayRestart)) return [];
  return (await verifyTraces({ paths, specDirectory: ownSpecDirectory() })).gaps ?? [];
}

/** Returns no lines if all trace files of the period are gone. The export then still has its events and gaps. */
function linesOf({ paths }: PeriodTraces, warn: ContentPorts["warn"]): ExportContent["lines"] {
  if (findRuns(paths).every(({ files }) => files.length === 0)) return [];
  return openRun(runToExport(paths), { schema: true, allowTorn: true, allowRemoved: true, warn }).lines;
}

function endOf(job: ExportJob, events: FetchedEvents): number {
  // The clock of the leader may be ahead of this one.
  return job.toMs ?? Math.max(job.created.timeMs, events.lastMs + 1);
}

function headOf(job: ExportJob, { nodes, checkpoint, lastClock }: PeriodTraces, events: FetchedEvents): ClusterHead {
  return {
    form: clusterForm,
    redacted: job.redact,
    group: job.group,
    cluster: job.cluster,
    period: { fromMs: job.fromMs, toMs: endOf(job, events) },
    created: job.created,
    members: [...job.members, ...formerMembers(job, nodes, events)],
    release: buildText(readBuildInfo()),
    specification: specificationHash(ownSpecDirectory(), "BlixardTrace"),
    checkpoint: checkpoint === undefined ? null : { hash: checkpoint.hash, timeMs: checkpoint.timeMs },
    lastClock: Number.isFinite(lastClock) ? lastClock : null,
    sourceAddresses: job.maySeeSources ? "included" : "omitted",
    signed: job.signed,
  };
}

/** If all lines of a former member are lost, only the events have its name. */
function formerMembers(job: ExportJob, nodes: PeriodTraces["nodes"], events: FetchedEvents): readonly ExportMember[] {
  const names = new Map(events.members);
  for (const { node, name } of nodes) if (name !== "" || !names.has(node)) names.set(node, name);
  for (const { node } of job.members) names.delete(node);
  return [...names].map(([node, name]) => ({ node, name, role: "former" }));
}

function lineGaps({ gaps }: PeriodTraces, withoutCheckpoint: boolean): readonly ExportGap[] {
  const ofLines = gaps.map(({ node, fromSeq, toSeq, reason }): ExportGap => ({
    of: "lines",
    node,
    fromSeq,
    toSeq,
    reason,
  }));
  const beginsLater = gaps.some(({ fromSeq, toSeq }) => fromSeq === 1 && toSeq !== null);
  if (!withoutCheckpoint || !beginsLater) return ofLines;
  return [{ of: "checkpoint", reason: "an export that is redacted, or of one group, cannot have it" }, ...ofLines];
}

function gapText(gap: ExportGap, members: readonly ExportMember[]): string {
  switch (gap.of) {
    case "checkpoint":
      return `the export lacks a checkpoint: ${gap.reason}`;
    case "lines": {
      const name = nameAmong(members, gap.node);
      const range = gap.toSeq === null ? `any lines from ${gap.fromSeq} on` : `lines ${gap.fromSeq} to ${gap.toSeq}`;
      return `the export lacks ${range} of ${name}: ${gap.reason}`;
    }
    case "events": {
      const limit = (word: string, timeMs: number | null): string =>
        timeMs === null ? "" : ` ${word} ${new Date(timeMs).toISOString()}`;
      return `the export may lack events${limit("from", gap.fromMs)}${limit("until", gap.toMs)}: ${gap.reason}`;
    }
  }
}

/** Reads the roles of users and the founding time from the whole event log, because they may precede the period. */
async function fetchRoles(session: DaemonSession, job: ExportJob): Promise<FetchedRoles> {
  const timeline = new RoleTimeline(job);
  let foundedMs: number | null = null;
  let levelSinceMs = 0;
  const request = { kinds: ["user", "cluster"] };
  for await (const { events, gap } of session.stream((daemon, call) => daemon.cluster.history(request, call))) {
    if (gap !== null && !harmlessGaps.includes(gap.reason)) {
      timeline.addGap(gap);
      levelSinceMs = gap.toMs;
    }
    for (const event of events)
      if (event.kind === "user") timeline.addEvent(event);
      else if (event.what === "initialized") foundedMs = event.timeMs;
      else if (event.what === "level-raised") levelSinceMs = event.timeMs;
  }
  return { roles: timeline.finish(job.users), hasAllRoles: timeline.hasAllRoles, foundedMs, levelSinceMs };
}

/** No gap is harmless here: after a recovery, for example, the VMs were down for a time that has no events. */
async function fetchProtections(
  session: DaemonSession,
  job: ExportJob,
  toMs: number,
  { levelSinceMs }: FetchedRoles,
): Promise<readonly ExportProtection[]> {
  const replicaEventsFromMs = levelSinceMs;
  const freezeEventsFromMs = job.level < freezeEventLevel ? Infinity : levelSinceMs;
  const timeline = new ProtectionTimeline({ fromMs: job.fromMs ?? 0, replicaEventsFromMs, freezeEventsFromMs }, toMs);
  const request = { kinds: ["vm", "backup", "worker", "member"], toMs: job.toMs ?? 0 };
  for await (const { events, gap } of session.stream((daemon, call) => daemon.cluster.history(request, call))) {
    if (gap !== null) timeline.addGap(gap);
    for (const event of events) timeline.addEvent({ ...event, vm: event.vmUuid, node: event.nodeId });
  }
  return timeline.finish();
}
