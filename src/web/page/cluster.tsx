/** Chooses among the pages about backups and about the cluster as a whole. */

import type { ClusterPage } from "../page-data.ts";
import { BackupFiles, Backups } from "./backups.tsx";
import { Maintenance } from "./maintenance.tsx";
import { Networks } from "./networks.tsx";
import { Notifications } from "./notifications.tsx";
import { Projects } from "./projects.tsx";
import { Users } from "./users.tsx";

const views = {
  backups: Backups,
  networks: Networks,
  projects: Projects,
  users: Users,
  notifications: Notifications,
  maintenance: Maintenance,
};

export function ClusterView({ page: { section, name } }: { page: ClusterPage }) {
  const View = views[section];
  return name === "" ? <View /> : <BackupFiles schedule={name} />;
}
