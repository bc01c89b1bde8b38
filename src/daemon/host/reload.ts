/** Reads the configuration file and the certificates of a running daemon again (`node reload`, SIGHUP). */

import { SerialQueue } from "../../base/serial-queue.ts";
import { nodeSubject } from "../../core/state-machine/model/access/credential-record.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import type { EpochTrace } from "../../trace/writing/epoch-trace.ts";
import type { NodeKeys } from "../../transport/tls/node-keys.ts";
import { type DaemonConfig, type DaemonOptions, parseConfig } from "./config.ts";
import type { Log } from "./log.ts";
import { archiveLimitsOf, traceSizesOf } from "./node-traces.ts";
import { type Setting, type SettingChange, changesBetween, settingsIn, takenOver } from "./settings.ts";
import type { TraceNotices } from "./trace-notices.ts";

/** The configuration in force. The log is opened with it before all other parts. */
export interface InForce {
  config: DaemonConfig;
}

export interface ReloadParts {
  readonly inForce: InForce;
  readonly log: Log;
  readonly keys: NodeKeys;
  readonly groupMember: GroupMember;
  readonly trace: EpochTrace;
  readonly notices: TraceNotices;
  /** Reads the options again as at the start of the daemon. */
  readonly readOptions: () => Promise<DaemonOptions>;
}

export interface Reloaded {
  readonly file: string;
  readonly changes: readonly SettingChange[];
  readonly certificatesChanged: boolean;
}

export class Reload {
  readonly #parts: ReloadParts;
  /** Calls wait for each other, so that the latest file is in force at the end. */
  readonly #queue = new SerialQueue();

  constructor(parts: ReloadParts) {
    this.#parts = parts;
  }

  get settings(): { readonly file: string; readonly settings: readonly Setting[] } {
    const { config } = this.#parts.inForce;
    return { file: config.file, settings: settingsIn(config) };
  }

  /** Throws if the file or a key is refused. Then nothing has changed. */
  run(): Promise<Reloaded> {
    return this.#queue.run(() => this.#run());
  }

  async #run(): Promise<Reloaded> {
    const { inForce, keys, groupMember, trace, notices, log, readOptions } = this.#parts;
    const next = parseConfig(await readOptions());
    const known = groupMember.state.credentials.get(nodeSubject(groupMember.raft.self))?.keys ?? [];
    const changes = changesBetween(inForce.config, next);
    const config = takenOver(inForce.config, next);
    const { rotateBytes, mostBytes } = traceSizesOf(config);
    const keeping = archiveLimitsOf(config);
    // This is the last step that can fail, and then it changes nothing.
    const certificatesChanged = await keys.reload((hash) => known.includes(hash));
    inForce.config = config;
    groupMember.watchCache.limitTo(config.watchCache);
    trace.useFileSize(rotateBytes);
    notices.limitTo(mostBytes, config.traceFull);
    notices.keeping = keeping;
    for (const { name: setting, needsRestart, former, value } of changes)
      if (needsRestart) log.warn("a setting changes at the next start", { setting, former, value });
      else log.info("a setting has changed", { setting, former, value });
    log.info("configuration and certificates read again", { file: next.file, certificatesChanged });
    return { file: next.file, changes, certificatesChanged };
  }
}
