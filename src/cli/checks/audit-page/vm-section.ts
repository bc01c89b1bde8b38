/** The section with each workload: where it ran, and who changed it. */

import type { WorkloadKind } from "../../../base/workload-name.ts";
import { counted, listed, nouns } from "../../../web/sentence.ts";
import type { ExportEvent } from "../../../audit/records.ts";
import type { Findings } from "./findings.ts";
import { code, type Content, joined, type Markup, markup, omission, paragraph, row, section, table } from "./markup.ts";
import { type Distinct, isSilent, type Run, type VmLife } from "./vm-lives.ts";
import { eventTitles, momentText, quiet, type Wording } from "./wording.ts";

const kinds: readonly WorkloadKind[] = ["vm", "service", "task"];
const runEnds = { "node-failed": "the node failed", interrupted: "it was interrupted" } as const;
const collator = new Intl.Collator("en", { numeric: true });

export function vmSection(findings: Findings, wording: Wording): Markup {
  const { vms, hasEvents, eventGaps, knowsAllWorkloads } = findings.summary;
  const lives = vms.lives.toSorted(
    (one, other) => kinds.indexOf(one.kind) - kinds.indexOf(other.kind) || collator.compare(one.name, other.name),
  );
  const changed = lives.filter((life) => life.hasEvents);
  const unchanged = lives.filter((life) => !life.hasEvents);
  return section(
    "vms",
    "Virtual machines",
    paragraph(countsText(lives), hasEvents && changed.length > 0 && legend),
    !hasEvents &&
      omission("The export has no events. This section comes from all its traces, which have no times and no users."),
    eventGaps > 0 &&
      omission(markup`Events are missing in the <a href="#gaps">gaps</a>, so this section may lack changes.`),
    !knowsAllWorkloads &&
      omission("The traces do not show which VMs existed at the start. Unchanged VMs may be missing."),
    limitsText(findings, wording),
    changed.length > 0 &&
      table(
        "events",
        eventTitles,
        changed.map((life) => lifeRows(life, wording)),
      ),
    unchanged.length > 0 && unchangedTable(unchanged, wording),
  );
}

const legend = markup` A credential is the key, the API token or the login to the web console with which the user
  made the request. A local admin works on the machine of a node, and needs none.`;

export function countsText(lives: readonly VmLife[]): Markup {
  if (lives.length === 0) return markup`The export shows no VM.`;
  const counts = kinds.flatMap((kind) => {
    const count = lives.filter((life) => life.kind === kind).length;
    return count === 0 ? [] : [counted(count, nouns[kind])];
  });
  const created = lives.filter((life) => life.created !== undefined).length;
  const deleted = lives.filter((life) => life.deleted !== undefined).length;
  return markup`<b>${listed(counts)}: ${created} created and ${deleted} deleted.</b>`;
}

function limitsText({ summary: { vms, hasEvents } }: Findings, wording: Wording): Content {
  const isCut = vms.lives.some(({ changes, endedRuns }) => changes.omitted + endedRuns.omitted > 0);
  const overflowed = kinds.filter((kind) => vms.overflowed.has(kind)).map((kind) => `${nouns[kind]}s`);
  if (!isCut && overflowed.length === 0) return false;
  return omission(
    overflowed.length > 0 &&
      `The export has more ${listed(overflowed)} than the page can list; the later ones are left out. `,
    isCut && "The page leaves out earlier requests and runs where it says so. ",
    hasEvents
      ? markup`${wording.search('"subject":"NAME"')} shows all events with one name, and
          ${wording.search('"vm":"ID"')} all of one VM. On the cluster, use ${code("blixard vm history NAME")}.`
      : markup`${wording.search('"vm":"NAME"')} shows all steps of one VM.`,
  );
}

export function titleOf({ kind, name }: VmLife): string {
  return kind === "vm" ? name : `${nouns[kind]} ${name}`;
}

function lifeRows(life: VmLife, wording: Wording): Markup {
  const { uuid, formerNames, created, changes, deleteRequest, deleted } = life;
  const names = [...(formerNames.omitted > 0 ? ["…"] : []), ...formerNames.items];
  const heading = [
    markup`<h3>${titleOf(life)}</h3> `,
    quiet([names.length > 0 && markup`formerly ${joined(names, ", ")} · `, code(uuid)]),
    paragraph(runsText(life, wording)),
    deletionText(life, wording),
  ];
  const later = [...changes.items, deleteRequest ?? (deleted?.by === "" ? undefined : deleted)]
    .filter((event) => event !== undefined)
    .sort(inOrder);
  const users = distinctText(life.users, (by) => wording.user({ by }));
  const omitted = markup`${counted(changes.omitted, "earlier request")} left out. Users of all requests: ${users}`;
  return markup`<tbody><tr><th colspan="5" scope="rowgroup">${heading}</th></tr>${[
    created && wording.eventRow(created),
    changes.omitted > 0 && markup`<tr><td></td><td colspan="4">${quiet(omitted)}</td></tr>`,
    later.map((event) => wording.eventRow(event)),
  ]}</tbody>`;
}

function distinctText({ values, hasMore }: Distinct, textOf: (value: string) => Content): Markup {
  return markup`${joined(values.map(textOf), ", ")}${hasMore && " and others"}`;
}

function inOrder(one: ExportEvent, other: ExportEvent): number {
  return one.epoch - other.epoch || one.index - other.index || one.place - other.place;
}

function runsText({ endedRuns, openRun, nodes }: VmLife, wording: Wording): Content {
  const runs = [...endedRuns.items, ...(openRun === undefined ? [] : [openRun])];
  if (runs.length === 0) return "No run is recorded.";
  const all = distinctText(nodes, (node) => wording.node(node));
  const note = markup`${counted(endedRuns.omitted, "earlier run")} left out. Nodes of all ended runs: ${all}`;
  const omitted = endedRuns.omitted > 0 && markup`${quiet(note)}<br>`;
  return [
    omitted,
    joined(
      runs.map((run) => runText(run, wording)),
      markup`<br>`,
    ),
  ];
}

function runText(run: Run, wording: Wording): Markup {
  const { from, until, end, silence } = run;
  const node = wording.node(run.node);
  const start = from === undefined ? "the start" : momentText(from);
  if (isSilent(run) && end !== "node-failed") {
    const lost = silence?.from;
    const outcome =
      until === undefined ? "Nothing is known since then." : markup`It recorded the end at ${momentText(until)}.`;
    if (lost === undefined)
      return markup`Last known to run on <b>${node}</b>, which the cluster had lost before the start. ${outcome}`;
    return markup`Ran on <b>${node}</b> from ${start} until <b>an unknown time</b>.
      The cluster declared ${node} lost at ${momentText(lost)}. ${outcome}`;
  }
  const stop = until === undefined ? "the end" : momentText(until);
  const cause = end === undefined ? "" : ` at the latest, because ${runEnds[end]}`;
  return markup`Ran on <b>${node}</b> from ${start} until ${stop}${cause}${contactText(run, node)}`;
}

function contactText({ silence: { from, until } = {} }: Run, node: string): Content {
  if (until === undefined) return false;
  const start = from === undefined ? "the start" : momentText(from);
  return markup`. The cluster had no contact with ${node} from ${start} until ${momentText(until)}.`;
}

/** Says who deleted the workload. Prefers `deleteRequest`, because the event `deleted` comes from the worker. */
function deletionText({ deleteRequest, deleted }: VmLife, wording: Wording): Content {
  if (deleted === undefined) return false;
  const request = deleteRequest ?? deleted;
  const { by, source } = request;
  const origin = source !== "" && markup`, ${source.startsWith("local:") ? "" : "from "}${wording.source(request)}`;
  const who =
    by === ""
      ? "; the export does not show a user who asked for it"
      : markup` at the request of <b>${wording.user(request)}</b>${origin}`;
  return markup`<p><span class="tag">Deleted</span> at ${momentText(deleted)}${who}</p>`;
}

function steadyText(run: Run | undefined, node: string, wording: Wording): Content {
  if (run === undefined) return `did not run; assigned to ${node}`;
  return run.silence === undefined ? `ran on ${node}` : runText(run, wording);
}

function unchangedTable(lives: readonly VmLife[], wording: Wording): Content {
  const rows = lives.map((life) => {
    const node = life.node === "" ? "no node" : wording.node(life.node);
    return row(titleOf(life), steadyText(life.openRun, node, wording), code(life.uuid));
  });
  return [markup`<h3>Without a recorded change</h3>`, table("unchanged", ["Name", "From start to end", "Id"], rows)];
}
