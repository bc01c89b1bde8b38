/** Published ports as users write them: `127.0.0.1:8080:80`, `8080:80`, `udp:0.0.0.0:53:53`, `53:53/udp`. */

import type { PublishedPort } from "../../core/state-machine/model/records.ts";
import { UserError } from "../../base/errors.ts";
import { parseIp, portIn } from "../../base/ip-address.ts";

const form = /^(?:(tcp|udp):)?(?:(\d{1,3}(?:\.\d{1,3}){3}):)?(\d{1,5}):(\d{1,5})(?:\/(tcp|udp))?$/;

/**
 * The default address is 127.0.0.1, so that other machines can reach a port only on request. Throws `UserError
 * INVALID_ARGUMENT`.
 */
export function parsePublishedPort(text: string): PublishedPort {
  refuseUnsupported(text);
  const [, prefix, address = "127.0.0.1", port = "", guestPort = "", suffix] = form.exec(text.toLowerCase()) ?? [];
  const protocol = prefix ?? suffix;
  if (
    portIn(port) === null ||
    portIn(guestPort) === null ||
    parseIp(address) === null ||
    protocol !== (suffix ?? prefix)
  ) {
    throw new UserError("INVALID_ARGUMENT", `${JSON.stringify(text.slice(0, 80))} does not say which port to publish`, {
      next: "Write [ADDRESS:]PORT:GUEST-PORT[/udp], for example 127.0.0.1:8080:80.",
    });
  }
  return { protocol: protocol === "udp" ? "udp" : "tcp", address, port: Number(port), guestPort: Number(guestPort) };
}

/** Docker accepts these forms, so they get their cause. */
function refuseUnsupported(text: string): void {
  const refusal = (problem: string, next: string): UserError =>
    new UserError("INVALID_ARGUMENT", `${JSON.stringify(text.slice(0, 80))} ${problem}`, { next });
  if (/\[|::.*:/.test(text))
    throw refusal(
      "has an IPv6 address, and ports are published on IPv4 only",
      "Give an IPv4 address, or 0.0.0.0 for all.",
    );
  if (/(?:^|:)\d+-\d+(?:[:/]|$)/.test(text))
    throw refusal("has a range of ports, and each port is published by itself", "Name each port, such as 8000:8000.");
  if (/^(?:(?:tcp|udp):)?(?:[\d.]+\.\d+:)?:?\d+(?:\/(?:tcp|udp))?$/i.test(text))
    throw refusal("has only one port, and no port is chosen for you", "Write PORT:GUEST-PORT, for example 8080:80.");
}

/** `127.0.0.1:8080:80`. */
export function formatPublishedPort({ protocol, address, port, guestPort }: PublishedPort): string {
  return `${protocol === "udp" ? "udp:" : ""}${address}:${port}:${guestPort}`;
}
