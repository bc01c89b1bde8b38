/** Targets of notifications as answers. */

import type { ListNotifyTargetsResponse, NotifyTargetView } from "../../transport/messages.generated.ts";
import { formatDuration } from "../../client/values/duration.ts";
import type { Answer } from "../terminal/answer.ts";
import { printable } from "../../client/values/printable.ts";
import { freshnessJson, freshnessNotes } from "./freshness.ts";
import { type Choice, chosenRows, type Listing, renderListing } from "./listing.ts";
import { failureWarnings, formatWarnings } from "../../client/monitoring/notify-warnings.ts";

export const targetListing: Listing<NotifyTargetView> = {
  what: "target",
  columns: {
    name: { cell: ({ name }) => name },
    kind: { cell: ({ kind }) => kind },
    format: { cell: ({ format }) => format },
    to: { cell: ({ destination }) => destination },
    every: { cell: ({ everyMs }) => formatDuration(everyMs), right: true },
    unsent: { cell: ({ unsent }) => String(unsent), right: true },
    state: { cell: ({ failure }) => (failure === "" ? "ok" : { text: "failing", tone: "warning" }) },
  },
  usual: () => ["name", "kind", "to", "every", "unsent", "state", "format"],
  filters: ["name", "kind", "state"],
};

export function targetList(response: ListNotifyTargetsResponse, choice: Choice): Answer {
  const { freshness, incidents, incidentCount } = response;
  const targets = chosenRows(targetListing, response.targets, choice);
  const none = "there is no notification target; add one with `blixard notify add`";
  const more = incidentCount > incidents.length ? [`  and ${incidentCount - incidents.length} more`] : [];
  const open = incidents.map(({ id, time, text }) => printable(`  ${time}  ${text}  [${id}]`));
  return {
    json: { targets, incidents, incidentCount, freshness: freshnessJson(freshness) },
    notes: [
      ...freshnessNotes(freshness),
      ...(response.targets.length === 0
        ? [none]
        : [...failureWarnings(targets), ...formatWarnings(targets)].map((text) => `warning: ${text}`)),
    ],
    text: (paint) => {
      const table = renderListing(targetListing, targets, choice, paint);
      return table === null
        ? null
        : [table, ...(open.length === 0 ? [] : ["", "Open incidents:", ...open, ...more])].join("\n");
    },
  };
}
