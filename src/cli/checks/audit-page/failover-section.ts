/** The section with the failures of workers, and how long their workloads took to run again. */

import { formatDuration } from "../../../client/values/duration.ts";
import { counted } from "../../../web/sentence.ts";
import type { Failover } from "./failovers.ts";
import type { Findings } from "./findings.ts";
import { type Content, joined, type Markup, markup, omission, paragraph, row, section, table } from "./markup.ts";
import { momentText, quiet, type Wording } from "./wording.ts";

const titles = ["Declared at (UTC)", "Node", "Restarted elsewhere", "Silence", "Restart", "Duration"];

export function failoverSection({ summary }: Findings, wording: Wording): Markup {
  const { all, longestMs } = summary.failovers;
  if (all.total === 0) return section("failovers", "Failovers", paragraph("The export shows no failure of a node."));
  const rows = all.items.map((failover) => {
    const { failure } = failover;
    const silentMs = summary.silenceBefore(failure);
    return row(
      momentText(failure),
      markup`<b>${wording.node(failure.node)}</b><br>${quiet(wording.text(failure.text))}`,
      restartsText(failover, wording),
      silentMs === undefined ? quiet("unknown") : formatDuration(silentMs),
      ...durationTexts(failover, silentMs),
    );
  });
  return section(
    "failovers",
    "Failovers",
    paragraph(
      markup`<b>${counted(all.total, "failure")} of a node.</b> `,
      "The cluster declares a node failed when it has been silent for long enough to have stopped its VMs, and then ",
      "restarts them on other nodes, unless only that node has their disks. The restart lasts until the last of them ",
      "runs again. The duration is the sum of silence and restart; the boot of the guests comes after it.",
      all.total > 1 && longestMs !== undefined && ` The longest restart took ${formatDuration(longestMs)}.`,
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

/** Returns the time of the restart, and that of the whole failover. */
function durationTexts({ failure, moved, restarts }: Failover, silentMs: number | undefined): [Content, Content] {
  const last = restarts.items.at(-1);
  if (last === undefined) return [moved > 0 && quiet("unfinished"), false];
  if (failure.timeMs === 0) return [quiet("unknown"), quiet("unknown")];
  const restartMs = Math.max(0, last.timeMs - failure.timeMs);
  const isPartial = silentMs === undefined || moved > restarts.total;
  const duration = formatDuration((silentMs ?? 0) + restartMs);
  return [formatDuration(restartMs), markup`<b>${isPartial && "over "}${duration}</b>`];
}
