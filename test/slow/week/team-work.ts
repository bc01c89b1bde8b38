/** A team works beside a second one. */

import { expect } from "vitest";
import { TeamDay, type TeamSite, teamSteps } from "../../system/support/team-day.ts";
import { until } from "./inspection.ts";
import { type Site, waitMs } from "./site.ts";
import type { Step } from "./step.ts";

function teamSite(site: Site, url: string, authority: string): TeamSite {
  const { address } = site.present[0]!;
  return {
    waitMs: waitMs(),
    admin: (line) => site.give(line),
    login: (user, token) => site.give(`login ${address} --token ${token} --context ${user}`),
    async as(user, line) {
      const { status, stdout, stderr } = await site.outcome(`${line} --addr ${address} --context ${user}`);
      return { isOk: status === 0, stdout, stderr };
    },
    api: (token, path, body) => site.workstation.https({ url: `${url}/api/v1/${path}`, authority, token, body }),
    path: (name) => site.path(name),
  };
}

/** The inspection follows only when the teams have left, because it compares the settings of all VMs. */
async function liveTeamDay(site: Site): Promise<void> {
  await site.give("cluster web --on");
  const { servers, authority } = await until("a voter serves the HTTP API", async () => {
    const status = await site.give("cluster web");
    expect(status.servers[0]).toMatchObject({ state: "serving", restriction: "" });
    return status;
  });
  const day = new TeamDay(teamSite(site, servers[0].url, authority));
  for (const [, run] of teamSteps) await run(day);
  for (const user of ["tina", "hush-user"]) await site.give(`context remove ${user}`);
  await site.give("cluster web --off");
}

export const teamWork: readonly Step[] = [{ name: "a team does its day's work beside a second one", run: liveTeamDay }];
