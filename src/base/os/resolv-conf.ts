/** Finds the name servers of this machine, as the C library does (resolv.conf(5)). */

import { readFile } from "node:fs/promises";
import { isIP, SocketAddress } from "node:net";
import { fallBack } from "./expected-errors.ts";

const mostServers = 3;

/**
 * Without a server in the file, the machine asks itself. That counts only if a server listens there, because guests
 * would otherwise wait for each answer until their timeout.
 */
export async function resolversHere(): Promise<readonly string[]> {
  const read = (path: string): Promise<string> => readFile(path, "utf8").catch(fallBack("", "absent"));
  const named = resolversIn(await read("/etc/resolv.conf"));
  if (named.length > 0) return named;
  return /^ *\d+: (?:0100007F|00000000):0035 /m.test(await read("/proc/net/udp")) ? ["127.0.0.1"] : [];
}

/** Returns the addresses as a socket reports the sender of an answer, so a link-local one has its zone. */
export function resolversIn(text: string): readonly string[] {
  const words = [...text.matchAll(/^[ \t]*nameserver[ \t]+([^\s#;]+)/gm)].map(([, word = ""]) => word);
  return [...new Set(words.flatMap((word) => addressIn(word) ?? []))].slice(0, mostServers);
}

function addressIn(word: string): string | null {
  // A URL has the rules of inet_aton(3), in which 127.1 is 127.0.0.1.
  if (/^\d[\da-fx.]*$/i.test(word)) {
    const host = URL.canParse(`http://${word}`) ? new URL(`http://${word}`).hostname : "";
    return isIP(host) === 4 ? host : null;
  }
  const [typed = "", zone] = word.split("%");
  if (isIP(typed) !== 6) return null;
  const { address } = new SocketAddress({ address: typed, family: "ipv6" });
  return zone !== undefined && address.startsWith("fe80:") ? `${address}%${zone}` : address;
}
