/** The sections about the roles of users, and about refused requests. */

import { rightsInWords } from "../../../core/state-machine/texts/rights-text.ts";
import { authorText, counted } from "../../../web/sentence.ts";
import { clusterForm, type ExportRole } from "../../../audit/records.ts";
import type { Findings } from "./findings.ts";
import { type Content, type Markup, markup, omission, paragraph, row, section, table } from "./markup.ts";
import { eventTitles, quiet, timeText, type Wording } from "./wording.ts";

const endings = { changed: "the role was changed", removed: "the user was removed", gap: "not known afterwards" };

/** Returns undefined if the export has no roles. */
export function hasAllRoles({ checked: { head } }: Findings): boolean | undefined {
  return head.form === clusterForm ? head.hasAllRoles : undefined;
}

export function roleSection(findings: Findings, wording: Wording): Markup {
  const { roles } = findings.summary;
  const title = "Users and roles";
  if (hasAllRoles(findings) === undefined)
    return section("roles", title, paragraph("The export does not say who had which role."));
  return section(
    "roles",
    title,
    paragraph(
      roles.total === 0
        ? "The export shows no user. "
        : "A viewer reads, an operator also changes VMs and their data, and an admin may do everything. An API token " +
            "has at most the rights of its user. ",
      "Root on the machine of a node is always an admin, without being a user.",
    ),
    hasAllRoles(findings) === false &&
      omission("The history has a gap in the period or after it, so users and roles may be missing."),
    roles.omitted > 0 &&
      omission(
        markup`The page leaves out ${counted(roles.omitted, "role")}. ${wording.search('"kind":"role"')} shows all.`,
      ),
    roles.total > 0 &&
      table("roles", ["User", "Role", "From (UTC)", "Granted by", "Until (UTC)"], roles.items.map(roleRow)),
  );
}

function roleRow(role: ExportRole): Markup {
  const { user, fromMs, grantedBy, end } = role;
  const from: Content =
    grantedBy === null ? ["before ", fromMs === 0 ? "the oldest event" : timeText(fromMs)] : timeText(fromMs);
  return row(
    markup`<b>${user}</b>`,
    rightsInWords(role),
    from,
    grantedBy === null ? quiet("not in the history") : authorText(grantedBy) || "a login by OpenID Connect",
    end === null ? "the end of the period" : markup`${timeText(end.timeMs)}<br>${quiet(endings[end.reason])}`,
  );
}

export function refusalSection({ summary }: Findings, wording: Wording): Markup {
  const { refusals, refusedRequests } = summary;
  return section(
    "refusals",
    "Refused requests",
    paragraph(
      refusedRequests === 0
        ? "The export shows no refused request. "
        : markup`<b>${counted(refusedRequests, "request")}.</b> Repeats are counted in one row. `,
      "The cluster records neither failed logins nor the refusals of a local admin. Before its upgrade to level 8, ",
      "it also did not record what a role forbids, or attempts on another project.",
    ),
    refusals.omitted > 0 &&
      omission(
        `The page leaves out the first ${counted(refusals.omitted, "row")}. `,
        markup`${wording.search('"text":"refused')} shows all.`,
      ),
    refusals.total > 0 &&
      table(
        "events",
        eventTitles,
        refusals.items.map((event) => wording.eventRow(event)),
      ),
  );
}
