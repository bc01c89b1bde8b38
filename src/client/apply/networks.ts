/** Networks in the file of `apply`. No command changes a network, so one that differs is refused. */

import { type NetworkFlags, networkFlags, networkSettingsOf, networkWords } from "../settings/network-flags.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { wordText } from "./planned-change.ts";
import type { WantedItem } from "./cluster-file.ts";
import type { NetworkView } from "../../transport/messages.generated.ts";
import { byNames, changeOf, refusal, type ResourceChange, type ResourceKind } from "./resource.ts";

async function listed(daemon: DaemonSession, consistent: boolean): Promise<readonly NetworkView[]> {
  return (await daemon.read((client, options) => client.cluster.listNetworks({ read: { consistent } }, options)))
    .networks;
}

const wordsOf = ({ settings }: NetworkView) => networkWords(settings ?? {});

export const networks: ResourceKind = {
  flags: networkFlags,
  needsAdmin: true,
  exported: async (daemon, consistent) => byNames(await listed(daemon, consistent), wordsOf),
  async plan(daemon, items) {
    const views = new Map((await listed(daemon, true)).map((view) => [view.name, view]));
    // A network without a range would take the first free one, which another network of the file may name.
    const isOpen = ({ named }: WantedItem): number => (named.includes("range") ? 0 : 1);
    return items
      .toSorted((one, other) => isOpen(one) - isOpen(other))
      .map((item) => planned(daemon, item, views.get(item.name)));
  },
};

function planned(daemon: DaemonSession, item: WantedItem, view: NetworkView | undefined): ResourceChange {
  const settings = networkSettingsOf(item.flags as NetworkFlags);
  const wanted = networkWords({ ...settings, range: settings.range || view?.settings?.range });
  const change = changeOf(item, view && wordsOf(view), wanted, () =>
    daemon.write((client, request, options) =>
      client.cluster.createNetwork({ request, name: item.name, settings }, options),
    ),
  );
  const [first] = change.differences;
  if (first === undefined) return change;
  throw refusal(
    item,
    "CONFLICT",
    `its setting ${first.setting} is ${wordText(first.is)}, not ${wordText(first.wanted)}; a network cannot change`,
    "Keep the setting, or give the new network another name and move the VMs to it.",
  );
}
