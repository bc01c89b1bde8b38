/** Projects in the file of `apply`. A limit that the file omits is removed. */

import { limitFlags, limitsOf, limitWords } from "../forms/project-flags.ts";
import type { DaemonSession } from "../client/session/daemon-session.ts";
import type { ProjectView } from "../transport/messages.generated.ts";
import { byNames, changeOf, type ResourceKind } from "./resource.ts";

async function listed(daemon: DaemonSession, consistent: boolean): Promise<readonly ProjectView[]> {
  return (await daemon.read((asked, options) => asked.cluster.listProjects({ read: { consistent } }, options)))
    .projects;
}

const noLimits = { cpus: "none", memory: "none", disk: "none", vms: "none" } as const;

export const projects: ResourceKind = {
  flags: limitFlags,
  level: 5,
  needsAdmin: true,
  exported: async (daemon, consistent) =>
    byNames(await listed(daemon, consistent), ({ resources }) => limitWords(resources)),
  async plan(daemon, items) {
    const views = new Map((await listed(daemon, true)).map((view) => [view.name, view]));
    return items.map((item) => {
      const { name } = item;
      const view = views.get(item.name);
      const limits = limitsOf({ ...noLimits, ...item.flags });
      const call = view === undefined ? "createProject" : "setProject";
      return changeOf(item, view && limitWords(view.resources), limitWords(limits), () =>
        daemon.write((asked, request, options) => asked.cluster[call]({ request, name, limits }, options)),
      );
    });
  },
};
