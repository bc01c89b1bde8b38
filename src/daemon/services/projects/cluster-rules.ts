/** What a user of projects gets from the calls about the cluster, its workers and its images. */

import { UserError } from "../../../base/errors.ts";
import { flag, withFlags } from "../../../base/flagged-text.ts";
import { withRows } from "../../../core/state-machine/state/forecast.ts";
import type {
  ClusterStatusResponse,
  GroupStatus,
  ListBackupsResponse,
  Trouble,
} from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import { damagedDisks } from "../disks/damage-view.ts";
import { missingCopies } from "../disks/replica-view.ts";
import { readAs } from "../service-parts.ts";
import type { ProjectScope } from "./project-scope.ts";
import { byHandler, firstVisiblePage, only, type Rules } from "./rule.ts";
import { maySeeSchedule, missingSchedule, ownSchedule, unscheduledVms } from "./schedule-rights.ts";

type Risks = Pick<Init<ClusterStatusResponse>, "missingCopies" | "damagedDisks" | "blockedFailovers">;

/** Clients need these to find the leader, to repeat requests, and to choose a driver. */
const ofNode = [
  "nodeId",
  "name",
  "address",
  "clusterId",
  "incarnation",
  "epoch",
  "version",
  "commit",
  "program",
  "drivers",
  "stopping",
  "retired",
  "caller",
  "opened",
  "clockOffsetMs",
] as const;
/** The visible fields of a worker. Anyone who creates a VM sees the same in its placement plan. */
const ofWorker = [
  "nodeId",
  "name",
  "admin",
  "health",
  "silentMs",
  "leaseExpired",
  "labels",
  "drivers",
  "qemu",
  "cpus",
  "memoryMib",
  "diskMib",
  "freeCpus",
  "freeMemoryMib",
  "freeDiskMib",
] as const;
const ofCluster = ["freshness", "clusterId", "epoch", "level", "wantedVoters", "votersHeld", "checkOn"] as const;
const eventKinds = ["vm", "access", "backup"];

const withoutKeys = (group: Init<GroupStatus>): Init<GroupStatus> => ({ ...group, tree: null });

/** The reasons name pools and their sizes. */
function withoutReasons<Node extends { readonly troubles?: readonly Init<Trouble>[] | undefined }>(node: Node): Node {
  return { ...node, troubles: node.troubles?.map(({ kind, label, severity }) => ({ kind, label, severity })) };
}

export const clusterRules: Rules<"cluster"> = {
  async nodeStatus(request, { pass, scope }) {
    const status = await pass({ ...request, keys: [] });
    const { groups = [], use, secondCopies = [] } = status;
    return {
      ...only(withoutReasons(status), [...ofNode, "groups", "use", "secondCopies", "troubles"]),
      groups: groups.map(withoutKeys),
      use: use && { ...use, vms: use.vms?.filter(({ uuid }) => scope.hasUuid(uuid)) },
      secondCopies: secondCopies.filter(({ vm }) => scope.hasName(vm)),
      diskWaits: status.diskWaits?.filter(({ vm }) => scope.hasName(vm)),
    };
  },
  async clusterStatus(request, { pass, scope }) {
    const status = await pass(request);
    const group = status.group && withoutKeys(status.group);
    const own = request.withCopies ? await ownRisks(scope, status.blockedFailovers) : {};
    const reduced = { group, missingCopies: null, damagedDisks: null, blockedFailovers: null, ...own };
    return only({ ...status, ...reduced }, [
      ...ofCluster,
      "group",
      "missingCopies",
      "damagedDisks",
      "blockedFailovers",
    ]);
  },
  async *events(request, { pass, scope }) {
    if (request.kinds.includes("key"))
      throw new UserError("FORBIDDEN", "requests about keys concern the whole cluster", {
        next: withFlags`Leave out ${flag("kind")} key.`,
      });
    for await (const message of pass({ ...request, kinds: request.kinds.length > 0 ? request.kinds : eventKinds })) {
      const { events = [] } = message;
      const visible = events.filter((event) => scope.hasEvent(event));
      // An emptied message would show that a request about a foreign VM has caused an event. Markers have no events.
      if (visible.length > 0 || events.length === 0) yield { ...message, events: visible };
    }
  },
  history: byHandler,
  async listProjects(request, { pass, scope }) {
    const { freshness, projects = [] } = await pass(request);
    return { freshness, projects: projects.filter(({ name }) => scope.hasProject(name)) };
  },
  async listNetworks(request, { pass, scope }) {
    const { freshness, networks = [] } = await pass(request);
    return { freshness, networks: networks.filter(({ settings }) => scope.hasProject(settings?.project)) };
  },
  async getWeb(request, { pass }) {
    const status = await pass(request);
    const servers = status.servers?.map((server) => only(server, ["name", "state", "url", "restriction"]));
    return {
      ...only(status, [
        "isOn",
        "port",
        "loginSeconds",
        "requiresFactor",
        "urls",
        "authority",
        "authorityNames",
        "servers",
      ]),
      servers,
    };
  },
  async listBackups(request, { pass, scope }) {
    const pageOf = ({ backups = [], truncated }: Init<ListBackupsResponse>) => ({
      items: backups,
      next: truncated === true ? backups.at(-1)?.key : undefined,
    });
    const first = await pass(request);
    const { items: backups, truncated } = await firstVisiblePage(
      pageOf(first),
      async (after) => pageOf(await pass({ ...request, after })),
      ({ uuid, schedule = "" }) => scope.hasUuid(uuid) && maySeeSchedule(scope, schedule),
    );
    const schedules = first.schedules?.flatMap((schedule) => ownSchedule(scope, schedule));
    const unscheduled = request.after === "" ? unscheduledVms(scope) : [];
    return { freshness: first.freshness, schedules, backups, truncated, unscheduled };
  },
  async runSchedule(request, { pass, scope, parts, context }) {
    if (request.vm === "")
      throw new UserError("FORBIDDEN", "a whole run of a schedule concerns the whole cluster", {
        next: withFlags`Name one of your VMs with ${flag("vm")}.`,
      });
    await readAs(parts, { consistent: true }, context);
    scope.requireName(request.vm);
    if (!maySeeSchedule(scope, request.name)) throw missingSchedule(request.name);
    return pass(request);
  },
  listBackupFiles: byHandler,
  async restoreBackup(request, { pass, scope }) {
    if (request.inPlace) scope.requireName(request.name);
    // The worker checks the file when it has opened it (`backup-rights.ts`).
    return pass(request);
  },
  async listRestores(request, { pass, scope }) {
    const { restores = [] } = await pass(request);
    return { restores: restores.filter(({ by, name = "" }) => by === scope.user.name && !scope.isForeign(name)) };
  },
};

export const workerRules: Rules<"worker"> = {
  async list(request, { pass }) {
    const { freshness, workers = [] } = await pass(request);
    return { freshness, workers: workers.map((worker) => only(withoutReasons(worker), [...ofWorker, "troubles"])) };
  },
};

export const imageRules: Rules<"image"> = {
  async list(request, { pass, scope }) {
    const { freshness, images = [] } = await pass(request);
    return {
      freshness,
      images: images.map((image) => ({ ...image, vms: image.vms?.filter((vm) => scope.hasName(vm)) })),
    };
  },
};

/** `blocked` is the result for the whole cluster, which is too expensive to compute again for each user. */
export async function ownRisks(scope: ProjectScope, blocked: Risks["blockedFailovers"]): Promise<Risks> {
  const { state } = scope;
  // The lists are truncated, so compute them from the user's VMs instead of filtering them afterwards.
  const keys = () => state.vms.keys().filter((name) => scope.hasName(name));
  const own = { ...state, vms: { ...withRows(state.vms, new Map()), keys } };
  const first = (blocked?.first ?? []).flatMap(({ worker, vms: all = [] }) => {
    const vms = all.filter((name) => scope.hasName(name));
    return vms.length === 0 ? [] : { worker, vms, count: vms.length };
  });
  return {
    missingCopies: await missingCopies(own),
    damagedDisks: await damagedDisks(own),
    blockedFailovers: { first },
  };
}
