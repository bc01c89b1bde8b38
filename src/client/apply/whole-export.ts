/** `export --all`: a file from which `apply` builds the cluster again. It has references in place of all secrets. */

import type { DaemonSession } from "../session/daemon-session.ts";
import { settingsIn } from "../vms/viewed-settings.ts";
import { exportCluster } from "./workload-export.ts";
import type { Section } from "./cluster-file.ts";
import { secretWords } from "./secret-reference.ts";
import type { VmSpec } from "../../core/state-machine/model/records.ts";
import type { VmView } from "../../transport/messages.generated.ts";
import { isFormerVersion, listImages } from "./images.ts";
import { byNames } from "./resource.ts";
import { resourceKinds, type ResourceName } from "./resource-kinds.ts";
import { authorizedKeys } from "./workloads.ts";

export interface WholeExport {
  readonly cluster: Readonly<Record<Section, Readonly<Record<string, object>>>>;
  /** The images that the file lacks, because the cluster knows no URL for them. */
  readonly omittedImages: readonly string[];
}

export async function exportWhole(
  daemon: DaemonSession,
  workloads: { readonly vms: readonly VmView[]; readonly services: readonly VmView[] },
  consistent: boolean,
): Promise<WholeExport> {
  const all = (kind: ResourceName) => resourceKinds[kind].exported(daemon, consistent);
  const cluster = {
    projects: await all("project"),
    networks: await all("network"),
    images: await all("image"),
    ...wholeWorkloads(workloads.vms, workloads.services),
    schedules: await all("schedule"),
  };
  const named = new Set(workloads.vms.map((view) => settingsIn(view).wanted.image as string));
  const omitted = (await listImages(daemon, consistent)).filter(
    (image) => !Object.hasOwn(cluster.images, image.name) && (!isFormerVersion(image) || named.has(image.name)),
  );
  return { cluster, omittedImages: omitted.map(({ name }) => name) };
}

export function wholeWorkloads(
  vms: readonly VmView[],
  services: readonly VmView[],
): Pick<WholeExport["cluster"], "vms" | "services"> {
  const plain = exportCluster(vms, services, (spec) => (wouldBePinned(spec) ? { ...spec, failover: "lease" } : spec));
  return {
    vms: byNames(vms, (view) => {
      const { wanted, hidden } = settingsIn(view);
      const keys = wanted.cloudInit?.sshKeys;
      return {
        ...plain.vms[view.name],
        ...(keys && { [authorizedKeys]: keys }),
        ...secretWords("vms", view.name, hidden),
      };
    }),
    services: plain.services,
  };
}

/**
 * Returns whether `apply` would pin this unpinned VM. A VM that is created with a disk is pinned by default; one that
 * got its disk later is not.
 */
function wouldBePinned({ failover, diskMib, replicas = 1 }: VmSpec): boolean {
  return failover === undefined && diskMib > 0 && replicas < 2;
}
