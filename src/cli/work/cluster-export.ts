/** Writes VMs and services in the form that `apply` reads. */

import { stringify } from "yaml";

import type { HealthCheck, Nic, PlacementPolicy, Program, VmSpec } from "../../machine/model/records.ts";
import { nicsOf } from "../../nic.ts";
import type { VmView } from "../../transport/messages.generated.ts";
import { probeText } from "../flags/health-check.ts";
import { formatPublishedPort } from "../flags/published-port.ts";
import { detailsIn } from "../views/vm-view.ts";

type Setting = string | number | boolean | readonly string[] | undefined;
type Settings = Readonly<Record<string, Setting>>;

interface Details extends Omit<VmSpec, "name" | "health"> {
  readonly healthCheck?: HealthCheck;
  readonly nextStart?: Pick<VmSpec, "cpus" | "memoryMib">;
}

export interface ExportedCluster {
  readonly vms: Readonly<Record<string, Settings>>;
  readonly services: Readonly<Record<string, Settings>>;
}

export function exportCluster(vms: readonly VmView[], services: readonly VmView[]): ExportedCluster {
  const all = (views: readonly VmView[], read: (view: VmView) => Settings): Readonly<Record<string, Settings>> =>
    Object.fromEntries(views.map((view) => [view.name, withoutDefaults(read(view))]));
  return { vms: all(vms, vmSettings), services: all(services, serviceSettings) };
}

export function clusterYaml(cluster: ExportedCluster): string {
  return stringify(cluster, { lineWidth: 0 }).trimEnd();
}

function withoutDefaults(settings: Settings): Settings {
  return Object.fromEntries(
    Object.entries(settings).filter(
      ([, value]) => value !== undefined && !(Array.isArray(value) && value.length === 0),
    ),
  );
}

function vmSettings(view: VmView): Settings {
  const details = detailsIn<Details>(view) ?? ({} as Details);
  const { disks = [], publish = [], bootDeadlineMs, priority, preempt, startWithinMs } = details;
  const root = disks.find(({ port }) => port === 0);
  const volumes = disks.filter((disk) => disk !== root && disk.isDetached !== true);
  return {
    driver: view.driver === "qemu" ? undefined : view.driver,
    image: view.image === "default" || view.image === "" ? undefined : view.image,
    cpus: details.nextStart?.cpus ?? view.cpus,
    cpu: details.cpu,
    memory: sizeText(details.nextStart?.memoryMib ?? view.memoryMib),
    disk: disks.length > 0 ? root && sizeText(root.diskMib) : view.diskMib === 0 ? undefined : sizeText(view.diskMib),
    volume: volumes.map(({ name, diskMib }) => `${name}=${sizeText(diskMib)}`),
    network:
      details.network === undefined && details.nics === undefined
        ? []
        : nicsOf({ ...details, driver: "qemu" }).map(nicText),
    share: details.folders?.map(({ name, path }) => `${name}=${path}`),
    device: details.devices,
    publish: publish.map(formatPublishedPort),
    "boot-deadline": durationText(bootDeadlineMs),
    priority,
    preempt,
    "start-within": durationText(startWithinMs),
    ...commonSettings(details),
    start: view.desired === "stopped" ? false : undefined,
  };
}

function serviceSettings(view: VmView): Settings {
  const details = detailsIn<Details>(view) ?? ({} as Details);
  const { argv, env, cwd } = details.run ?? ({ argv: [] } satisfies Program as Program);
  return {
    command: argv,
    env,
    cwd,
    cpus: view.cpus === 0 ? undefined : view.cpus,
    memory: sizeText(view.memoryMib),
    ...commonSettings(details),
    restart: details.restart?.when ?? "never",
  };
}

function commonSettings({ restart, healthCheck, labels, place }: Details): Settings {
  return {
    restart: restart?.when,
    "restart-limit": restart?.limit || undefined,
    "restart-backoff": durationText(restart?.backoffMs),
    health: healthCheck && probeText(healthCheck.probe),
    "health-interval": durationText(healthCheck?.intervalMs),
    "health-timeout": durationText(healthCheck?.timeoutMs),
    "health-threshold": healthCheck?.threshold,
    label: labels,
    ...(place === undefined ? {} : placeSettings(place)),
  };
}

function placeSettings({ strategy, label, near, apart, preferNear, preferApart }: PlacementPolicy): Settings {
  const named = strategy === "spread" || strategy === "locality";
  return {
    strategy: named ? undefined : strategy,
    spread: strategy === "spread" ? label : undefined,
    prefer: strategy === "locality" ? label : undefined,
    near,
    apart,
    "prefer-near": preferNear,
    "prefer-apart": preferApart,
  };
}

function nicText({ bridge, vlan, mac, addresses = [], gateways = [], dns = [] }: Nic): string {
  return [
    bridge === undefined ? "user" : `bridge=${bridge}`,
    ...(vlan === undefined ? [] : [`vlan=${vlan}`]),
    ...(mac === undefined ? [] : [`mac=${mac}`]),
    ...addresses.map((address) => `address=${address}`),
    ...gateways.map((gateway) => `gateway=${gateway}`),
    ...dns.map((server) => `dns=${server}`),
  ].join(",");
}

/** Sizes and durations are written exactly, with the largest unit that allows it. */
function sizeText(mib: number): string {
  return mib % 1_024 === 0 && mib > 0 ? `${mib / 1_024}GiB` : `${mib}MiB`;
}

const units = [
  [3_600_000, "h"],
  [60_000, "m"],
  [1_000, "s"],
  [1, "ms"],
] as const;

function durationText(ms: number | undefined): string | undefined {
  if (ms === undefined) return undefined;
  const [length, unit] = units.find(([span]) => ms % span === 0) ?? [1, "ms"];
  return `${ms / length}${unit}`;
}
