/** Settings of a daemon as answers. */

import type { NodeSetting, NodeSettingsResponse, ReloadNodeResponse } from "../../../transport/messages.generated.ts";
import type { Answer } from "../../terminal/answer.ts";
import { type Column, renderTable } from "../table.ts";

const columns: readonly Column<NodeSetting>[] = [
  { heading: "SETTING", cell: ({ name }) => name },
  { heading: "VALUE", cell: ({ value }) => value },
  { heading: "FROM", cell: ({ source }) => source },
];

/** `settings` may also come from a file that no daemon uses yet. */
export function settingsAnswer({ file, settings }: NodeSettingsResponse): Answer {
  return {
    json: { file: file || null, settings: settings.map((setting) => ({ ...setting, value: setting.value || null })) },
    text: (paint) => renderTable(columns, settings, paint),
    notes: file === "" ? [] : [`the file is ${file}`],
  };
}

export function reloadAnswer({ file, changes, certificatesChanged }: ReloadNodeResponse): Answer {
  const [waiting, done] = [true, false].map((isWaiting) => changes.filter((one) => one.needsRestart === isWaiting));
  const changed = (done ?? []).map(
    ({ name, former, value }) => `${name}: ${value || "none"}, before ${former || "none"}`,
  );
  const lines = [...changed, ...(certificatesChanged ? ["certificates: changed"] : [])];
  return {
    json: {
      file: file || null,
      changes: changes.map((change) => ({ ...change, former: change.former || null, value: change.value || null })),
      certificatesChanged,
    },
    text: () => (lines.length === 0 ? "no setting has changed" : lines.join("\n")),
    notes: (waiting ?? []).map(
      ({ name, former, value }) =>
        `restart the daemon to change ${name} from ${former || "none"} to ${value || "none"}`,
    ),
  };
}
