/** The settings of a VM that flags write in a syntax of their own, as people read them. One line for each item. */

import { hostOf } from "../../base/ip-address.ts";
import { allowAll, allowNone, opensPort, rulesIn } from "../../core/state-machine/model/networks/firewall.ts";
import { type FirewallRule, portsText, subnetText } from "../../core/state-machine/model/networks/firewall-rule.ts";
import { nicsOf } from "../../core/state-machine/model/networks/nic.ts";
import type { HealthProbe, Nic, PublishedPort, VmSpec } from "../../core/state-machine/model/records.ts";
import { commandText } from "../../client/values/printable.ts";
import { listed } from "../sentence.ts";

/** By flag. Each is called only if the VM has the setting. */
export const settingTexts: Readonly<Record<string, (spec: VmSpec) => readonly string[]>> = {
  network: (spec) => nicsOf({ ...spec, offline: false }).map(nicText),
  publish: ({ publish = [], allow }) =>
    publish.map((port) => portText(port) + (opensPort(allow, port) ? "" : "; closed by the firewall")),
  allow: firewallLines,
  health: ({ health }) => (health === undefined ? [] : [probeText(health.probe)]),
  share: ({ folders = [] }) => folders.map(({ name, path }) => `${path}, as ${name}`),
  label: ({ labels = [] }) => labels,
  failover: ({ failover }) => [failover === "never" ? "off: it is pinned to its worker" : "on"],
  restart: ({ restart }) => [restart?.when === "on-failure" ? "after a failure" : (restart?.when ?? "never")],
  image: ({ image }) => [image === "default" ? "built-in test image" : image],
};

export function firewallLines({ allow = [allowAll] }: VmSpec): readonly string[] {
  if (allow.includes(allowAll)) return ["everything is open"];
  return allow.includes(allowNone) ? ["everything is closed"] : rulesIn(allow).map(ruleInWords);
}

function nicText({ network, bridge, vlan, mac, addresses = [], gateways = [], dns = [] }: Nic): string {
  if (network === undefined && bridge === undefined) return "NAT through its worker";
  const ofBridge = [
    vlan !== undefined && `VLAN ${vlan}`,
    addresses.length > 0 && `address ${listed(addresses)}`,
    gateways.length > 0 && `gateway ${listed(gateways)}`,
    dns.length > 0 && `DNS ${listed(dns)}`,
  ];
  const parts =
    network === undefined
      ? [`bridge ${bridge}`, ...ofBridge]
      : [`network ${network}`, addresses.length > 0 && `address ${listed(addresses.map(hostOf))}`];
  return [...parts, mac !== undefined && `MAC ${mac}`].filter(Boolean).join(", ");
}

function portText({ protocol, address, port, guestPort }: PublishedPort): string {
  const where = address === "0.0.0.0" ? "" : ` of ${address}`;
  return `${protocol.toUpperCase()} ${port}${where} leads to port ${guestPort}`;
}

function ruleInWords({ traffic, from }: FirewallRule): string {
  const what =
    traffic.kind === "ping"
      ? "ping"
      : traffic.kind === "proto"
        ? `IP protocol ${traffic.number}`
        : `${traffic.kind.toUpperCase()} ${portsText(traffic)}`;
  return `allows ${what}${from === undefined ? "" : ` from ${subnetText(from)}`}`;
}

function probeText(probe: HealthProbe): string {
  switch (probe.kind) {
    case "process":
      return "its process runs";
    case "console":
      return `its console shows “${probe.text}”`;
    case "tcp":
      return `port ${probe.port} accepts a connection`;
    case "http":
      return `port ${probe.port} answers HTTP for ${probe.path}`;
    case "exec":
      return `this command succeeds: ${commandText(probe.argv)}`;
  }
}
