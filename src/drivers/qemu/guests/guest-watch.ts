/** Finds out when a guest that boots from a disk or an ISO image is up. */

import { existsSync, readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { type Socket, connect } from "node:net";
import { join } from "node:path";

import { opensPort } from "../../../core/state-machine/model/networks/firewall.ts";
import type { VmSpec } from "../../../core/state-machine/model/records.ts";
import { sinceBootMs } from "../../boot-clock.ts";
import { loginWatch } from "../../guests/console-log.ts";
import type { RunDir } from "../../driver.ts";
import { QemuGuestAgent } from "./qemu-guest-agent.ts";

/**
 * Describes the guest in the run directory. `silent`: it may have neither a login prompt on the serial line nor an
 * agent, as an installer or a system that was set up elsewhere; so it counts as up when its machine runs. `ssh`: where
 * its user expects an SSH server.
 */
interface WatchedGuest {
  readonly silent: boolean;
  readonly ssh?: { readonly host: string; readonly port: number; readonly untilMs: number };
}

const file = "guest.json";

/** Part of the time limit for the boot in which the guest must have an SSH server to count as up. */
const sshShare = 0.8;

/** A user who gives SSH keys and publishes the port of SSH wants to log in as soon as the VM runs. */
export async function describeGuest(spec: VmSpec, silent: boolean, dir: RunDir): Promise<void> {
  const { publish = [], cloudInit, bootDeadlineMs = 0 } = spec;
  const published = publish.find(({ protocol, guestPort }) => protocol === "tcp" && guestPort === 22);
  const ssh =
    cloudInit?.sshKeys === undefined || published === undefined || !opensPort(spec.allow, published)
      ? {}
      : {
          ssh: {
            host: published.address === "0.0.0.0" ? "127.0.0.1" : published.address,
            port: published.port,
            untilMs: sinceBootMs() + bootDeadlineMs * sshShare,
          },
        };
  await writeFile(join(dir.path, file), JSON.stringify({ silent, ...ssh } satisfies WatchedGuest), { mode: 0o600 });
}

const agentMs = 500;

/**
 * Returns a function that checks whether the guest is up: its SSH server answers, if its user expects one. Otherwise,
 * or when that takes too long, it has a login prompt, or its agent answers.
 */
export function guestWatch(dir: RunDir): () => Promise<boolean> {
  const path = join(dir.path, file);
  const { silent, ssh }: WatchedGuest = existsSync(path)
    ? (JSON.parse(readFileSync(path, "utf8")) as WatchedGuest)
    : { silent: false };
  if (silent) return async () => true;
  const hasPrompt = loginWatch(dir);
  const agent = new QemuGuestAgent("", dir);
  const greets = ssh === undefined ? null : greetingWatch(ssh.host, ssh.port);
  return async () => {
    if (await greets?.()) return true;
    if (ssh !== undefined && sinceBootMs() < ssh.untilMs) return false;
    return (await hasPrompt()) || agent.answers(agentMs);
  };
}

const checkMs = 1_000;
/** A slow guest needs seconds to start a process for a connection. Giving up earlier would only start more of them. */
const greetingMs = 30_000;

/**
 * Returns a function that checks whether an SSH server has sent its greeting, also on the connection of an earlier
 * check. QEMU accepts connections also if the guest does not.
 */
function greetingWatch(host: string, port: number): () => Promise<boolean> {
  const waiting = new Set<Socket>();
  let hasGreeted = false;
  const check = (): Promise<void> =>
    new Promise((resolve) => {
      const timer = setTimeout(resolve, checkMs);
      const socket = connect({ host, port, timeout: greetingMs }).unref();
      waiting.add(socket);
      socket.on("error", () => undefined).once("timeout", () => socket.destroy());
      socket.once("data", (data: Buffer) => {
        hasGreeted ||= data.toString("latin1").startsWith("SSH-");
        for (const ended of hasGreeted ? waiting : [socket]) ended.destroy();
      });
      socket.once("close", () => {
        waiting.delete(socket);
        clearTimeout(timer);
        resolve();
      });
    });
  return async () => {
    if (!hasGreeted) await check();
    return hasGreeted;
  };
}
