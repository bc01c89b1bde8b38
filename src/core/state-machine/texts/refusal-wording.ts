/** Texts that explain why a command was refused; see `wording.ts`. */

import { flag, withFlags, withHints } from "../../../base/flagged-text.ts";
import { titleOf } from "../../../base/workload-name.ts";
import type { Wording } from "./phrase.ts";
import { transitionText } from "./state-text.ts";

export const refusalWordings = {
  "session-displaced": (client: string) =>
    `the cluster has forgotten the client ${client}, so it cannot tell whether this request was applied before; read what is there and go on with a new client id`,
  "request-forgotten": (client: string, sequence: number) =>
    `the answer to request ${sequence} of the client ${client} is forgotten, so the cluster cannot tell whether it was applied; read what is there and go on with a new client id`,
  "request-id-reused": (client: string, sequence: number) =>
    `request ${sequence} of the client ${client} was another one, so this one was not applied; give each request the next sequence, and each start of a program a new random client id`,

  "cluster-uninitialized": () => "the first command of a cluster must be cluster-init",
  "cluster-initialized": (clusterId: string) => `the cluster is initialized already and has the id ${clusterId}`,
  "level-not-next": (now: number, level: number) =>
    `the cluster is at level ${now}; the next one is ${now + 1}, not ${level}`,
  "level-unknown": (level: number, newest: number) => `level ${level} is not known; the newest one is ${newest}`,

  "token-exists": (tokenId: string) => `join token ${tokenId} already exists`,
  "too-many-tokens": (limit: number) =>
    `${limit} join tokens are kept already; the oldest go an hour after they expire`,
  "token-missing": (tokenId: string) =>
    `there is no join token ${tokenId}; tokens are deleted an hour after they expire, so make a new one`,
  "token-secret-wrong": (tokenId: string) => `the secret of join token ${tokenId} is wrong`,
  "token-of-other-name": (tokenId: string, owner: string, name: string) =>
    `join token ${tokenId} is for a node named ${owner}, not ${name}`,
  "token-used": (tokenId: string, node: string) => `join token ${tokenId} was used already, by node ${node}`,
  "token-expired": (tokenId: string) => `join token ${tokenId} has expired; make a new one`,

  "worker-name-taken": (node: string, name: string) => `worker ${node} has the name ${name}`,
  "worker-missing": (node: string) => `node ${node} is not registered as a worker`,
  "worker-not-draining": (worker: string) => `worker ${worker} is not being drained`,
  "worker-not-drained": (worker: string, workloads: string) => `worker ${worker} still holds ${workloads}`,
  "worker-in-use": (worker: string, node: string, workloads: string) =>
    `worker ${worker} (${node}) holds ${workloads}; drain it first`,
  "workload-count": (kind: string, count: number) => `${count} ${kind === "vm" ? "VM" : kind}${count === 1 ? "" : "s"}`,
  "workload-counts": (...counts: string[]) => counts.join(", "),

  "lease-epoch-differs": (node: string, epoch: number, given: number) =>
    `the lease of node ${node} has epoch ${epoch}, not ${given}`,
  "vm-may-run": (vm: string, worker: string) =>
    `${worker} may still run ${titleOf(vm)}, which is pinned to it. Turn ${worker} off, then say so: blixard worker drain ${worker} --dead --assert "powered off" --confirm ${worker}`,
  "off-with-lease": (worker: string) =>
    `worker ${worker} still holds its lease, so its pinned VMs stay. Try again when \`blixard worker list\` shows it as failed`,
  "lease-not-expired": (node: string, vm: string) =>
    `node ${node} may still run ${titleOf(vm)}: its lease has not expired`,
  "lease-expired": (node: string) => `node ${node} has lost its lease`,

  "image-name-reserved": (image: string) => `the image ${image} is built in; give another name`,
  "image-exists": (image: string, digest: string) =>
    `there is another image named ${image}, with the content sha256:${digest}; choose another name, or add it as a new version`,
  "image-missing": (image: string) => `there is no image ${image}`,
  "image-content-differs": (image: string, digest: string, given: string) =>
    `the image ${image} is sha256:${digest}, not sha256:${given}`,
  "image-built-in": (image: string) => `the image ${image} is built in and cannot be removed`,
  "image-in-use": (image: string, more: number, ...vms: string[]) =>
    `the image ${image} is used by ${vms.join(", ")}${more > 0 ? ` and ${more} more` : ""}`,
  "image-without-content": (image: string) =>
    `the image ${image} is not in the catalogue, so its digest cannot be given`,
  "image-memory": (image: string, memoryMib: number) => `the image ${image} needs ${memoryMib} MiB of memory`,
  "image-disk": (image: string, diskMib: number) => `the disk of the image ${image} has ${diskMib} MiB`,

  "key-exists": (key: string, version: number) => `${key} already exists, at version ${version}`,
  "key-missing": (key: string) => `there is no key ${key}`,
  /** Version 0 means that the key is absent. */
  "key-version-differs": (key: string, version: number, given: number) =>
    `${key} is ${versionText(version)}, not ${versionText(given)}`,
  "key-without-value": (key: string) => `${key} is absent, so its value is not the expected one`,
  // The text does not contain the value: values may be secrets, and texts are written to logs.
  "key-value-differs": (key: string, version: number) =>
    `${key} has another value than expected, at version ${version}`,
  "batch-refused": (ordinal: number, count: number, why: string) =>
    `operation ${ordinal} of ${count}: ${why}; nothing of the batch was written`,

  "vm-missing": (vm: string) => `there is no ${titleOf(vm)}`,
  "vm-exists": (vm: string) => `${titleOf(vm)} already exists`,
  "vm-exists-in-deletion": (vm: string) =>
    `${titleOf(vm)} is still being deleted; its name is free when its worker has deleted it`,
  "vm-uuid-taken": (uuid: string) => `another VM has the uuid ${uuid}`,
  "vm-in-deletion": (vm: string, action: string) => `${titleOf(vm)} is being deleted and cannot be ${action}`,
  "vm-changed-since-end": (vm: string) => `${titleOf(vm)} was changed after it ended`,
  "vm-not-running": (vm: string, action: string) => `${titleOf(vm)} is not running, so it cannot be ${action}`,
  "vm-of-runner": (vm: string) => `${titleOf(vm)} is run by a runner, which cannot pause it`,
  "vm-moving-live": (vm: string) => `${titleOf(vm)} is being moved with its memory and cannot be paused`,
  "vm-without-room": (vm: string, action: string, why: string) =>
    `${titleOf(vm)} has no room yet and cannot be ${action}: it ${why}`,
  "vm-generation-differs": (vm: string, uuid: string, generation: number) =>
    `${titleOf(vm)} is ${uuid} at generation ${generation}`,
  "vm-owner-differs": (vm: string, uuid: string, generation: number, owner: string) =>
    `${titleOf(vm)} is ${uuid} at generation ${generation} and belongs to node ${owner}`,
  "vm-not-waiting": (vm: string) => `${titleOf(vm)} does not wait for room`,
  "vm-start-confirmed": (vm: string) => `no start of ${titleOf(vm)} waits to be confirmed`,
  "vm-without-health-check": (vm: string) => `${titleOf(vm)} has no health check`,
  "vm-without-health": (vm: string, observed: string, desired: string) =>
    `${titleOf(vm)} is ${observed}, wanted ${desired}, and has no health now`,
  "vm-not-steady": (vm: string, observed: string, desired: string) =>
    `${titleOf(vm)} is ${observed}, wanted ${desired}, and is not steady`,

  "vm-paused": (vm: string) => `${titleOf(vm)} is paused and cannot be moved without losing its memory`,
  "vm-without-place": (vm: string) => `${titleOf(vm)} has no room yet, so there is nothing to move`,
  "vm-moving": (vm: string) => `${titleOf(vm)} is being moved already`,
  "vm-keeps-owner": (vm: string, observed: string, desired: string) =>
    `${titleOf(vm)} is ${observed}, wanted ${desired}, and does not change its owner now`,
  "vm-not-live-movable": (vm: string, why: string) =>
    withHints(`${titleOf(vm)} ${why}`, withFlags`without ${flag("live")} it is stopped and started again`),
  "driver-without-live-move": (driver: string) =>
    `is run by the driver ${driver}, which cannot move it with its memory`,
  "disk-without-live-move": () => "has a disk on its worker, which cannot be moved with its memory",
  "bridge-without-live-move": (bridge: string) =>
    `is on the bridge ${bridge} of its worker, which cannot be moved with its memory`,
  "vm-without-memory": (vm: string, observed: string, desired: string) =>
    `${transitionText(vm, observed, desired, "running")}: only a running VM can migrate live`,
  "move-ended": (vm: string, move: number) => `${titleOf(vm)} is not moved by the move of entry ${move} any more`,
  "move-differs": (vm: string, generation: number, node: string) =>
    `${titleOf(vm)} is at generation ${generation} and moves to node ${node}`,
  "not-preempting": (by: string, vm: string) => `${titleOf(by)} does not wait for ${titleOf(vm)} to make way`,
  "not-preemptible": (vm: string, by: string) => `${titleOf(vm)} does not make way for ${titleOf(by)}`,

  "report-uuid-differs": (vm: string, uuid: string, given: string) =>
    `${titleOf(vm)} has the uuid ${uuid}; the report is about ${given}`,
  "report-owner-differs": (vm: string, owner: string, given: string) =>
    `${titleOf(vm)} belongs to node ${owner}, not to ${given}`,
  "report-generation-differs": (vm: string, generation: number, given: number) =>
    `${titleOf(vm)} is at generation ${generation}; the report is about ${given}`,
  "report-impossible": (vm: string, observed: string, desired: string, generation: number, given: string) =>
    `${titleOf(vm)} is ${observed}, wanted ${desired}, at generation ${generation}, and cannot become ${given}`,

  "task-without-attempt": (task: string, observed: string, desired: string) =>
    `${titleOf(task)} is ${observed}, wanted ${desired}, and gets no other attempt now`,
  "task-keeps-owner": (task: string) => `${titleOf(task)} has come to its end, and does not change its owner`,
  "task-over": (task: string, how: string) => `${titleOf(task)} has ${how} already`,

  // Notifications, from level 6 on.
  "target-missing": (name: string) => `there is no notification target ${name}; see \`blixard notify list\``,
  "target-changed": (name: string) => `the notification target ${name} has changed meanwhile`,
  "too-many-targets": (most: number) => `a cluster has at most ${most} notification targets`,
} as const satisfies Readonly<Record<string, Wording>>;

function versionText(version: number): string {
  return version === 0 ? "absent" : `at version ${version}`;
}
