/** The content of the pages about networks, projects and users. */

import { rightsInWords } from "../../core/state-machine/texts/rights-text.ts";
import { formatMebibytes } from "../../client/values/size.ts";
import { networkKind, isNote } from "../../client/networks/network-text.ts";
import type { NetworkStatusResponse, NetworkView, ProjectView, UserInfo } from "../../transport/messages.generated.ts";
import type { Finding, NetworkRow, ProjectRow, ResourceUse, TokenRow, UserRow } from "../cluster-data.ts";
import { asSentence, counted, digits, listed } from "../sentence.ts";

const mostNotes = 8;

export function networkRow(network: NetworkView): NetworkRow {
  const { name, settings, vms, addresses, absent } = network;
  const { range = "", project = "", bridge = "" } = settings ?? {};
  const notes = absent
    .map((worker) => `${worker.name} ${worker.reason}`)
    .sort()
    .slice(0, mostNotes);
  if (absent.length > mostNotes) notes.push(`${counted(absent.length - mostNotes, "further worker")} cannot take part`);
  return {
    name,
    version: network.version,
    kind: networkKind(network),
    range,
    vms,
    addresses,
    project,
    isPool: bridge !== "",
    notes,
  };
}

export function networkFindings({ workers, findings }: NetworkStatusResponse): readonly Finding[] {
  const names = workers.map(({ name }) => name);
  const found = findings.map((finding): Finding => {
    return {
      tone: isNote(finding) ? "wait" : "bad",
      text: asSentence(finding.text, [finding.node]),
      next: finding.next,
    };
  });
  if (found.some(({ tone }) => tone === "bad")) return found;
  const verdict: Finding =
    names.length === 0
      ? { tone: "", text: "No VM runs in it, so there is nothing to test.", next: "" }
      : { tone: "good", text: `It works on ${listed(names)}.`, next: "" };
  return [verdict, ...found];
}

const exactSize = (mib: number): string => (mib % 1024 === 0 ? `${mib / 1024}GiB` : `${mib}MiB`);

export function projectRow({ name, version, resources, ports, snapshots, pools }: ProjectView): ProjectRow {
  const useOf = (wanted: string): ResourceUse => {
    const { used = 0, limit = 0, isLimited = false } = resources.find(({ resource }) => resource === wanted) ?? {};
    const isSize = wanted.endsWith("Mib");
    const format = isSize ? formatMebibytes : digits;
    if (!isLimited) return { text: format(used), share: null, limit: "" };
    const exact = isSize ? exactSize(limit) : String(limit);
    // A limit of 0 is reached from the start.
    const share = limit === 0 ? 1 + used : used / limit;
    return { text: `${format(used)} of ${format(limit)}`, share, limit: exact };
  };
  return {
    name,
    version,
    ports,
    pools,
    snapshots: snapshots ? exactSize(snapshots.limit) : "",
    use: { vms: useOf("vms"), cpus: useOf("cpus"), memory: useOf("memoryMib"), disk: useOf("diskMib") },
  };
}

export function userRow(user: UserInfo, nowMs: number): UserRow {
  const { name, role, projects, keys, invited, hasPassword, hasFactor, issuer } = user;
  const tokens = user.apiTokens.map((token): TokenRow => {
    const { id, label, expiresAtMs } = token;
    return { user: name, id, label, rights: rightsInWords(token), expiresAtMs, isExpired: expiresAtMs <= nowMs };
  });
  const valid = tokens.filter(({ isExpired }) => !isExpired).length;
  const ways = [
    ...(hasPassword ? ["password"] : []),
    ...(hasFactor ? [`second factor (${counted(user.recoveryCodes, "recovery code")})`] : []),
    ...(issuer === "" ? [] : [issuer]),
    ...(keys.length === 0 ? [] : [`command line (${counted(keys.length, "key")})`]),
    ...(valid === 0 ? [] : [counted(valid, "API token")]),
    ...(invited ? ["a link that was not used"] : []),
  ];
  return { name, version: user.version, role, projects, access: ways.join(", ") || "none", hasFactor, tokens };
}
