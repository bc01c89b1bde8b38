/** The section with the failures of workers, and how long their workloads took to run again. */

import { formatDuration } from "../../client/values/duration.ts";
import { counted } from "../../web/sentence.ts";
import type { Failover } from "./failovers.ts";
import type { Findings } from "./findings.ts";
import { type Content, joined, type Markup, markup, omission, paragraph, row, section, table } from "./markup.ts";
import { momentText, quiet, type Wording } from "./wording.ts";

const titles = ["Declared at (UTC)", "Node", "Silent before", "Restarted elsewhere", "Duration"];

export function failoverSection({ summary }: Findings, wording: Wording): Markup {
  const { all, longestMs } = summary.failovers;
  if (all.total === 0) return section("failovers", "Failovers", paragraph("The export shows no failure of a node."));
  const rows = all.items.map((failover) => {
    const { failure } = failover;
    const silentMs = summary.silenceBefore(failure);
    return row(
      momentText(failure),
      markup`<b>${wording.node(failure.node)}</b>${failure.text !== "" && [markup`<br>`, quiet(wording.text(failure.text))]}`,
      silentMs === undefined ? quiet("not recorded") : formatDuration(silentMs),
      restartsText(failover, wording),
      durationText(failover),
    );
  });
  return section(
    "failovers",
    "Failovers",
    paragraph(
      markup`<b>${counted(all.total, "failure")} of a node.</b> `,
      "The cluster declares a node failed when it has been silent for long enough to have stopped its VMs, and then ",
      "restarts them on other nodes. The duration is the time from this declaration until the last of them ran again. ",
      "The outage began earlier, with the silence.",
      all.total > 1 && longestMs !== undefined && ` The longest duration was ${formatDuration(longestMs)}.`,
    ),
    all.omitted > 0 &&
      omission(
        `The page leaves out the first ${counted(all.omitted, "failure")}. `,
        markup`${wording.search(summary.hasEvents ? '"kind":"worker"' : '"event":"ExpireLease"')} shows all.`,
      ),
    table("failovers", titles, rows),
  );
}

function restartsText({ moved, restarts }: Failover, wording: Wording): Content {
  if (moved === 0) return quiet("no VM");
  const lines = [
    ...(restarts.omitted > 0 ? [`${counted(restarts.omitted, "other")}, and then`] : []),
    ...restarts.items.map(({ subject, node }) => `${subject} on ${wording.node(node)}`),
    ...(moved > restarts.total ? [markup`<b>${moved - restarts.total} moved without a recorded restart</b>`] : []),
  ];
  return joined(lines, markup`<br>`);
}

function durationText({ failure, moved, restarts }: Failover): Content {
  const last = restarts.items.at(-1);
  if (last === undefined) return moved > 0 && quiet("not finished");
  if (failure.timeMs === 0) return quiet("not recorded");
  const duration = formatDuration(Math.max(0, last.timeMs - failure.timeMs));
  return markup`<b>${moved > restarts.total && "at least "}${duration}</b>`;
}
