/** Converts requests to specifications of VMs, services and tasks. They are validated when the command is applied. */

import { hostOf, isInSubnet } from "../../../base/ip-address.ts";
import { storedRule } from "../../../core/state-machine/model/networks/firewall.ts";
import { nicsOf } from "../../../core/state-machine/model/networks/nic.ts";
import { UserError } from "../../../base/errors.ts";
import { isWholeSshKey } from "./ssh-key.ts";
import type { CloudInit } from "../../../core/state-machine/model/vms/cloud-init.ts";
import { levelOf, laterFields, lastLevel } from "../../../core/state-machine/model/level.ts";
import { parseName, parseWorkload } from "../../../core/state-machine/model/names.ts";
import type {
  HealthCheck,
  HealthProbe,
  Name,
  Nic,
  PlacementPolicy,
  Program,
  VmNetwork,
  VmSpec,
} from "../../../core/state-machine/model/records.ts";
import type {
  CloudInit as AskedCloudInit,
  HealthCheck as HealthCheckMessage,
  Nic as AskedNic,
  PlacementWish as AskedPlacement,
  Program as ProgramMessage,
  VmCreateRequest,
  VmNetwork as AskedNetwork,
} from "../../../transport/messages.generated.ts";
import { plainSettings } from "../../../core/state-machine/model/vms/vm-settings.ts";
import { withNextSettings } from "../../../core/state-machine/model/vms/vm-size.ts";
import { getVm } from "../../../core/state-machine/state/query.ts";
import type { WorkloadKind } from "../../../base/workload-name.ts";
import { defaultMemoryMib } from "./default-memory.ts";
import { requireLevel, type ServiceParts } from "../service-parts.ts";

export function vmSpecOf(parts: ServiceParts, request: VmCreateRequest): VmSpec {
  const { driver, cpus, memoryMib, diskMib } = request;
  if (driver !== "qemu" && driver !== "process" && driver !== "runner") {
    throw new UserError("INVALID_ARGUMENT", `there is no driver ${JSON.stringify(driver)}`, {
      next: "Use qemu, runner or process.",
    });
  }
  const spec: VmSpec = {
    name: parseWorkload("vm", request.name),
    driver,
    cpus: cpus === 0 ? 1 : cpus,
    memoryMib: memoryMib === 0 ? defaultMemoryMib(parts.groupMember.state, request) : memoryMib,
    diskMib,
    image: parseName(request.image === "" ? "default" : request.image, "image name"),
    ...(request.imageDigest === "" ? {} : { imageDigest: request.imageDigest }),
    ...optionalFieldsOf(request),
  };
  requireLevelOfSettings(parts, spec);
  requireWholeKeys(parts, spec);
  refuseOwnGateway(parts, spec);
  return spec;
}

/** As with keys, a VM that has such a setting keeps it. */
function refuseOwnGateway({ groupMember }: ServiceParts, spec: VmSpec): void {
  const vm = getVm(groupMember.state, spec.name);
  const present = vm === undefined ? [] : ownGateways(withNextSettings(vm).spec);
  const gateway = ownGateways(spec).find((one) => !present.includes(one));
  if (gateway === undefined) return;
  throw new UserError("INVALID_ARGUMENT", `the gateway ${gateway} is the address of VM ${spec.name} itself`, {
    next: "Give the address of the router, or leave the gateway out.",
  });
}

function ownGateways(spec: VmSpec): readonly string[] {
  const nics = nicsOf({ ...spec, driver: "qemu" });
  const addresses = nics.flatMap((nic) => nic.addresses ?? []).map(hostOf);
  return nics.flatMap((nic) => nic.gateways ?? []).filter((one) => addresses.some((own) => isInSubnet(one, own)));
}

/** Only requests are checked, and only for keys that the VM lacks: its record, its backups and the log stay valid. */
function requireWholeKeys({ groupMember }: ServiceParts, { name, cloudInit }: VmSpec): void {
  for (const key of cloudInit?.sshKeys ?? []) {
    // The check of the command refuses a line of another form.
    const [, type, base64] = /^(\S+) ([A-Za-z0-9+/=]+)(?: |$)/.exec(key) ?? [];
    if (type === undefined || base64 === undefined || isWholeSshKey(type, base64)) continue;
    const vm = getVm(groupMember.state, name);
    if (vm !== undefined && withNextSettings(vm).spec.cloudInit?.sshKeys?.includes(key) === true) continue;
    const shown = `${type.slice(0, 40)} …${base64.slice(-12)}`;
    throw new UserError("INVALID_ARGUMENT", `the public SSH key "${shown}" is incomplete or damaged`, {
      next: "Nobody could log in with it. Copy its whole line again; `ssh-keygen -l -f FILE` checks it.",
    });
  }
}

/** Throws if the cluster is below the level that has introduced a setting of the specification. */
export function requireLevelOfSettings(parts: ServiceParts, spec: VmSpec): void {
  for (let level = lastLevel; level > levelOf(parts.groupMember.state); level -= 1) {
    const added = laterFields(level - 1, "vm-create");
    const setting = plainSettings.find(({ field }) => spec[field] !== undefined && added.includes(`spec.${field}`));
    if (setting !== undefined) requireLevel(parts, level, `VMs can have the setting ${setting.name}`);
  }
}

/** With `cpus` 0, a service or a task reserves no processor. */
export function programSpecOf(kind: WorkloadKind, request: VmCreateRequest, run: Program): VmSpec {
  const { cpus, memoryMib } = request;
  return {
    name: parseWorkload(kind, request.name),
    driver: "process",
    cpus,
    memoryMib: memoryMib === 0 ? 64 : memoryMib,
    diskMib: 0,
    image: "default" as Name,
    run,
    ...optionalFieldsOf(request),
  };
}

export function programOf({ argv, env, cwd }: ProgramMessage): Program {
  return { argv, ...(env.length === 0 ? {} : { env }), ...(cwd === "" ? {} : { cwd }) };
}

function optionalFieldsOf(request: VmCreateRequest): Partial<VmSpec> {
  const { publish, restart, restartLimit, restartBackoffMs, health, labels, place } = request;
  const { network, nics, cloudInit, folders, devices } = request;
  return {
    ...Object.fromEntries(plainSettings.flatMap(({ field }) => plainEntry(field, request[field]))),
    ...(publish.length === 0 ? {} : { publish: publish as unknown as NonNullable<VmSpec["publish"]> }),
    ...(restart === ""
      ? {}
      : { restart: { when: restart as "always", limit: restartLimit, backoffMs: restartBackoffMs || 1_000 } }),
    ...(health === null ? {} : { health: checkOf(health) }),
    ...(labels.length === 0 ? {} : { labels }),
    ...(place === null ? {} : { place: placeOf(place) }),
    ...(network === null ? {} : { network: networkOf(network) }),
    ...(nics.length === 0 ? {} : { nics: nics.map(nicOf) }),
    ...(cloudInit === null ? {} : { cloudInit: cloudInitOf(cloudInit) }),
    ...(folders.length === 0 ? {} : { folders: folders.map(({ name, path }) => ({ name, path })) }),
    ...(devices.length === 0 ? {} : { devices }),
  };
}

/** Returns no entry for the default of proto3. The only lists among the plain settings are firewall rules. */
function plainEntry(field: string, value: string | number | boolean | readonly string[]): readonly [string, unknown][] {
  if (typeof value !== "object") return value ? [[field, value]] : [];
  return value.length === 0 ? [] : [[field, value.map(storedRule)]];
}

function cloudInitOf(asked: AskedCloudInit): CloudInit {
  const { hostname, sshKeys, passwordHash, userData, networkConfig, metaData } = asked;
  if (/^\$[^$]+\$[^$]*\$?$/.test(passwordHash))
    throw new UserError("INVALID_ARGUMENT", "the hash of the password is incomplete, so it would become the password", {
      next: "Give all of it, as in /etc/shadow; `openssl passwd -6` prints one.",
    });
  return {
    ...(hostname === "" ? {} : { hostname }),
    ...(sshKeys.length === 0 ? {} : { sshKeys }),
    ...(passwordHash === "" ? {} : { passwordHash }),
    ...(userData === "" ? {} : { userData }),
    ...(networkConfig === "" ? {} : { networkConfig }),
    ...(metaData === "" ? {} : { metaData }),
  };
}

function networkOf({ bridge, address, gateway }: AskedNetwork): VmNetwork {
  return { bridge, ...(address === "" ? {} : { address }), ...(gateway === "" ? {} : { gateway }) };
}

function nicOf({ network, bridge, vlan, mac, addresses, gateways, dns }: AskedNic): Nic {
  if (network !== "" && (bridge !== "" || vlan !== 0 || gateways.length + dns.length > 0))
    throw new UserError(
      "INVALID_ARGUMENT",
      "a network decides the bridge, the VLAN, the gateway and the name servers",
      {
        next: "Give an interface in a network only an address and a MAC address.",
      },
    );
  return {
    ...(network === "" ? {} : { network }),
    ...(bridge === "" ? {} : { bridge }),
    ...(vlan === 0 ? {} : { vlan }),
    ...(mac === "" ? {} : { mac }),
    ...(addresses.length === 0 ? {} : { addresses }),
    ...(gateways.length === 0 ? {} : { gateways }),
    ...(dns.length === 0 ? {} : { dns }),
  };
}

function checkOf({ kind, text, port, path, argv, intervalMs, timeoutMs, threshold }: HealthCheckMessage): HealthCheck {
  const fields: Readonly<Record<string, object>> = {
    console: { text },
    tcp: { port },
    http: { port, path },
    exec: { argv },
  };
  const probe = { kind, ...fields[kind] } as HealthProbe;
  return { probe, intervalMs: intervalMs || 10_000, timeoutMs: timeoutMs || 2_000, threshold: threshold || 3 };
}

function placeOf({ strategy, label, near, apart, preferNear, preferApart }: AskedPlacement): PlacementPolicy {
  const named = label === "" ? {} : { label };
  return {
    strategy: (strategy || "most-available") as PlacementPolicy["strategy"],
    ...named,
    near,
    apart,
    preferNear,
    preferApart,
  };
}
