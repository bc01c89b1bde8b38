/** On each voter: runs the process of the web console while that is switched on, and gives it its certificate. */

import { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { nextBackoffMs } from "../../base/backoff.ts";
import { isLoopback } from "../../base/loopback-address.ts";
import { type WebRecord, webKey } from "../../core/state-machine/model/access/web-record.ts";
import { type Member, allVoters } from "../../core/raft/configuration.ts";
import { committedConfiguration } from "../../core/raft/state.ts";
import { parseAddress } from "../../transport/address.ts";
import type { WebServer } from "../../transport/messages.generated.ts";
import type { TlsKeys } from "../../transport/access/security.ts";
import type { RunningServer } from "../../transport/server.ts";
import type { DaemonConfig } from "../host/config.ts";
import type { Ports } from "../host/daemon-ports.ts";
import { findWebAccount, type WebAccount, WebProcess, type WebReport } from "../host/web-process.ts";
import type { StoredAddresses } from "../membership/addresses.ts";
import { type WebKeyParts, WebKeys } from "./web-keys.ts";

export interface WebDutyParts extends WebKeyParts, Ports<"self" | "clock" | "log"> {
  readonly config: Pick<DaemonConfig, "webCommand" | "open">;
  readonly addresses: Pick<StoredAddresses, "members">;
}

interface DaemonNetwork {
  readonly server: Pick<RunningServer, "bindConsoleSocket">;
  readonly bound: string;
}

interface Started {
  readonly process: WebProcess;
  /** The port of the settings, which may be 0. */
  readonly port: number;
  readonly atMs: number;
  readonly user: string;
  readonly restriction: string;
}

const lookEveryMs = 1_000;
const restartPause = { firstMs: 1_000, lastMs: 30_000 };
const none = { hidden: [], name: "", url: "", user: "", problem: "", restriction: "" };

export class WebDuty {
  readonly #parts: WebDutyParts;
  readonly #keys: WebKeys;
  #network: DaemonNetwork | null = null;
  #started: Started | null = null;
  #pauseMs: number = restartPause.firstMs;
  /** Why the last periodic update failed. The process may keep serving with its previous certificate. */
  #problem = "";
  /** Why the last start with the present settings has failed. It counts until the next one has a result. */
  #failedStart: WebReport | null = null;
  #self: Member | undefined;
  #certificate = "";
  /** The address of this node when it got its certificate. */
  #certifiedAddress = "";
  #settingsIndex = 0;
  #look: Promise<void> | null = null;
  #lookAtMs = 0;

  constructor(parts: WebDutyParts) {
    this.#parts = parts;
    this.#keys = new WebKeys(parts);
  }

  get status(): WebServer {
    const settingsIndex = this.#settingsIndex;
    const self = this.#self;
    if (self === undefined) return { ...none, state: "off", settingsIndex };
    const { process, user = "", restriction = "" } = this.#started ?? {};
    const report = process?.report ?? this.#failedStart;
    const known = { ...none, name: self.name, user, restriction, settingsIndex, problem: this.#problem };
    if (report !== null && "problem" in report) return { ...known, state: "failed", problem: report.problem };
    // After `cluster readdress`, the log and then the certificate take a moment to follow.
    const { address } = this.#parts.addresses.members().find(({ id }) => id === self.id) ?? self;
    if (report === null || address !== this.#certifiedAddress)
      return { ...known, state: this.#problem === "" ? "starting" : "failed" };
    const host = restriction === "" ? parseAddress(address).host : "127.0.0.1";
    return { ...known, state: "serving", url: `https://${isIP(host) === 6 ? `[${host}]` : host}:${report.port}` };
  }

  /** When the certificate that the console shows expires; null if this node does not serve it. */
  get expiresMs(): number | null {
    return this.#started === null ? null : Date.parse(new X509Certificate(this.#certificate).validTo);
  }

  start(network: DaemonNetwork): void {
    this.#network = network;
  }

  /** Must be called periodically. */
  maintain(): void {
    const { groupMember, clock, log } = this.#parts;
    const web = groupMember.state.web.get(webKey);
    const network = this.#network;
    if (web === undefined || network === null || this.#look !== null) return;
    if (clock() < this.#lookAtMs && web.settingsIndex === this.#settingsIndex) return;
    const note = (problem: string): void => {
      if (problem !== "" && problem !== this.#problem) log.warn("the web console has a problem", { problem });
      this.#problem = problem;
      this.#settingsIndex = web.settingsIndex;
      this.#look = null;
      this.#lookAtMs = clock() + lookEveryMs;
    };
    this.#look = this.#follow(web, network).then(
      () => note(""),
      (error: unknown) => note(error instanceof Error ? error.message : String(error)),
    );
  }

  async stop(): Promise<void> {
    this.#network = null;
    await this.#end();
  }

  async #follow({ settings, settingsIndex }: WebRecord, network: DaemonNetwork): Promise<void> {
    const { groupMember, self, clock, log } = this.#parts;
    const { configuration } = committedConfiguration(groupMember.raft);
    this.#self = settings.isOn ? allVoters(configuration).find(({ id }) => id === self) : undefined;
    if (settingsIndex !== this.#settingsIndex) this.#failedStart = null;
    if (this.#self === undefined) return this.#end();
    if (groupMember.raft.role === "Leader" && settings.files === undefined)
      await this.#keys
        .maintainAuthority(configuration, settings)
        .catch((error: unknown) => log.debug("the authority of the console is behind", { error: String(error) }));
    const { process, port, atMs = 0 } = this.#started ?? {};
    const isDue = clock() >= atMs + this.#pauseMs || settingsIndex !== this.#settingsIndex;
    if (process !== undefined && (port !== settings.port || (process.hasEnded && isDue))) {
      const isSteady = clock() >= atMs + 2 * restartPause.lastMs;
      this.#pauseMs = isSteady ? restartPause.firstMs : nextBackoffMs(restartPause, this.#pauseMs);
      this.#failedStart = process.hasServed || settingsIndex !== this.#settingsIndex ? null : process.report;
      await this.#end();
    }
    const keys: TlsKeys | null =
      settings.files === undefined ? this.#keys.issued(this.#self, settings) : await this.#keys.read(settings.files);
    if (keys === null) return;
    this.#certificate = keys.cert;
    this.#certifiedAddress = this.#self.address;
    if (this.#started === null) await this.#begin(settings.port, network);
    const { urls = [], proxies = [], oidc } = settings;
    this.#started?.process.order({ ...keys, urls, proxies, provider: oidc ? new URL(oidc.issuer).host : "" });
  }

  async #begin(port: number, { server, bound }: DaemonNetwork): Promise<void> {
    const { config, clock, log } = this.#parts;
    const found = await findWebAccount();
    const account: WebAccount | null = typeof found === "string" ? null : found;
    const open = config.open ? "the daemon runs with --open, so every user of the machine is an admin" : "";
    const restriction = typeof found === "string" ? found : open;
    const own = parseAddress(bound).host;
    const host = restriction === "" ? own : "127.0.0.1";
    const socket = await server.bindConsoleSocket(bound, account?.uid);
    if (this.#network === null) return;
    if (restriction !== "" && !isLoopback(own)) log.warn("the web console serves only on loopback", { restriction });
    const process = new WebProcess(config.webCommand, { host, port, account, address: bound, socket }, log);
    this.#started = { process, port, atMs: clock(), user: account?.name ?? "", restriction };
    void process.ended.then(() => {
      if (this.#started?.process === process) log.warn("the web console starts again soon", { ...process.report });
    });
  }

  async #end(): Promise<void> {
    const process = this.#started?.process;
    this.#started = null;
    await process?.stop();
  }
}
