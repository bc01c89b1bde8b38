/** Projects in the file of `apply`. Limits and ports that the file omits are removed. */

import { noLimits, projectFlags, projectSettingsOf, projectWords } from "../settings/project-flags.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import type { ProjectView } from "../../transport/messages.generated.ts";
import { byNames, changeOf, type ResourceKind } from "./resource.ts";
import { changeProject } from "../vms/project-change.ts";

async function listed(daemon: DaemonSession, consistent: boolean): Promise<readonly ProjectView[]> {
  return (await daemon.read((client, options) => client.cluster.listProjects({ read: { consistent } }, options)))
    .projects;
}

const wordsOf = (view: ProjectView) => projectWords({ ...view, limits: view.resources });

export const projects: ResourceKind = {
  flags: projectFlags,
  needsAdmin: true,
  exported: async (daemon, consistent) => byNames(await listed(daemon, consistent), wordsOf),
  async plan(daemon, items) {
    const views = new Map((await listed(daemon, true)).map((view) => [view.name, view]));
    return items.map((item) => {
      const { name } = item;
      const view = views.get(item.name);
      const settings = projectSettingsOf({ ...noLimits, ...item.flags });
      const call = view === undefined ? "createProject" : "setProject";
      return changeOf(item, view && wordsOf(view), projectWords(settings), () =>
        changeProject(daemon, call, { name, ...settings }),
      );
    });
  },
};
