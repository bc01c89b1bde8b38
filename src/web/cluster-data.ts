/** What the pages about backups, networks, projects, users and maintenance read from the server. */

import type { Notice, State, Tone } from "./page-data.ts";

export const clusterSections = [
  "backups",
  "storage",
  "networks",
  "projects",
  "users",
  "notifications",
  "maintenance",
] as const;

export interface ScheduleRow {
  readonly name: string;
  readonly version: string;
  readonly covers: string;
  readonly times: string;
  readonly target: string;
  readonly keeps: string;
  readonly nextRunMs: number;
  /** The values of the dialog that changes it, by flag. It has no key. */
  readonly form: Readonly<Record<string, string>>;
}

export interface ScheduleNotice extends Notice {
  /** Empty unless the cluster has just made one. */
  readonly recoveryKey: string;
}

export interface LatestBackup {
  readonly schedule: string;
  /** Empty: the state of the cluster. */
  readonly vm: string;
  readonly state: State;
  /** 0: there is no good backup. */
  readonly takenMs: number;
  readonly size: string;
  readonly lockedUntilMs?: number;
}

export interface BackupsData {
  readonly schedules: readonly ScheduleRow[];
  /** For a user of projects: about the VMs that no schedule backs up. */
  readonly warnings: readonly string[];
  /** Those with a problem come first. */
  readonly latest: readonly LatestBackup[];
  readonly paging: { readonly from: number; readonly size: number; readonly total: number };
}

export interface FileRow {
  readonly file: string;
  readonly worker: string;
  /** Empty: the state of the cluster. */
  readonly vm: string;
  /** The name of its VM today; empty if the cluster does not have it. */
  readonly presentName: string;
  readonly presentUuid: string;
  readonly takenMs: number;
  readonly size: string;
  /** The words with which `vm restore` finds this file. */
  readonly words: readonly string[];
}

export interface FilesData {
  readonly files: readonly FileRow[];
  /** The value of `after` for older files; empty: there are none. */
  readonly older: string;
  readonly failures: readonly string[];
}

export interface RestoreRow {
  readonly id: string;
  readonly name: string;
  readonly state: State;
  readonly origin: string;
  readonly begunMs: number;
  readonly notes: readonly string[];
}

export interface NetworkRow {
  readonly name: string;
  readonly version: string;
  readonly kind: string;
  readonly range: string;
  readonly vms: number;
  readonly addresses: number;
  readonly project: string;
  readonly isPool: boolean;
  readonly notes: readonly string[];
}

export interface Finding {
  readonly tone: Tone;
  readonly text: string;
  readonly next: string;
}

export interface ResourceUse {
  readonly text: string;
  /** The used part of the limit, which may be above 1; null without a limit. */
  readonly share: number | null;
  /** The exact limit as its flag takes it; empty: none. */
  readonly limit: string;
}

export const limitNames = ["vms", "cpus", "memory", "disk"] as const;

export interface ProjectRow {
  readonly name: string;
  readonly version: string;
  readonly use: Readonly<Record<(typeof limitNames)[number], ResourceUse>>;
  /** The ports that its users may publish. */
  readonly ports: string;
  /** These limits have the syntax of their flags. Empty: no limit. */
  readonly snapshots: string;
  readonly pools: string;
}

export interface UserRow {
  readonly name: string;
  readonly version: string;
  readonly role: string;
  /** Empty: the role holds for the whole cluster. */
  readonly projects: readonly string[];
  readonly access: string;
  readonly hasFactor: boolean;
  readonly tokens: readonly TokenRow[];
}

/** A token for the HTTP API, without its secret. */
export interface TokenRow {
  readonly user: string;
  readonly id: string;
  readonly label: string;
  /** Its role and projects, in words. */
  readonly rights: string;
  readonly expiresAtMs: number;
  readonly isExpired: boolean;
}

export interface Invitation {
  /** The link at which the user sets a password; empty if the cluster serves no web console. */
  readonly link: string;
  readonly token: string;
  readonly expiresAtMs: number;
}

export interface RoundData {
  readonly isRunning: boolean;
  readonly version: string;
  /** Null: there has been no round. */
  readonly state: State | null;
  readonly what: string;
  readonly machines: readonly {
    readonly name: string;
    readonly nodeId: string;
    readonly state: State;
    readonly isLeftDrained: boolean;
  }[];
}

export interface RoundPlan {
  readonly order: readonly string[];
  readonly moves: readonly { readonly name: string; readonly state: State }[];
  readonly notes: readonly string[];
  readonly problems: readonly string[];
}

/** What the page of a member reads by a call. */
export interface MemberDetails {
  readonly networks: readonly { readonly name: string; readonly state: State }[];
  readonly validation: { readonly state: State; readonly timeMs: number } | null;
  /** Why an earlier validation may be missing; empty: the event log is whole. */
  readonly doubt: string;
}
