/**
 * The firewall rules that a running guest was given last, in its run directory. A process that has had neither rules
 * nor a change of its published ports has no such file.
 * A restarted daemon needs it, because its state may be older until it has found the leader.
 */

import { rm } from "node:fs/promises";
import { join } from "node:path";

import type { Allow } from "../../../core/state-machine/model/networks/firewall.ts";
import type { PublishedPort } from "../../../core/state-machine/model/records.ts";
import type { RunDir } from "../../driver.ts";
import { readJson, writeJson } from "../../run-directory.ts";

const file = "firewall.json";

export interface FirewallRecord {
  readonly allow: Allow;
  /** The ports that this process publishes on the user network. QEMU knows only the open ones. */
  readonly published: readonly PublishedPort[];
}

export async function readFirewallRecord(dir: RunDir): Promise<FirewallRecord | null> {
  return (await readJson(dir, file)) as FirewallRecord | null;
}

export function writeFirewallRecord(dir: RunDir, record: FirewallRecord | null): Promise<void> {
  return record === null ? rm(join(dir.path, file), { force: true }) : writeJson(dir, file, record);
}
