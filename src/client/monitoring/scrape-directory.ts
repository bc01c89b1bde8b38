/** A directory with all that Prometheus needs to read the metrics of a cluster by TLS. */

import { X509Certificate } from "node:crypto";
import { join, resolve } from "node:path";
import { stringify } from "yaml";
import { makeOwnDirectory } from "../../base/os/own-directory.ts";
import { serverName } from "../../transport/tls/certificate.ts";
import { KeyFiles } from "../../transport/tls/key-files.ts";
import { type Registered, registerKey } from "../logins/login.ts";

const fileNames = ["key.pem", "cert.pem", "ca.pem", "scrape.yml"] as const;

export interface ScrapeDirectory {
  /** Path of the configuration. */
  readonly path: string;
  /** Addresses of the nodes. */
  readonly targets: readonly string[];
}

/** Creates the directory. Call it before the user is added, so that a wrong path leaves no user behind. */
export function prepareScrapeDirectory(path: string): string {
  const directory = resolve(path);
  makeOwnDirectory(directory);
  return directory;
}

/** Registers a new key with the token, and writes it with the configuration. */
export function writeScrapeDirectory(
  directory: string,
  address: string,
  token: string,
  timeoutMs: number,
): Promise<ScrapeDirectory> {
  return registerKey(address, token, timeoutMs, async ({ keys, contacts }) => {
    const targets = contacts.nodes.map((node) => node.address).toSorted();
    await new KeyFiles<(typeof fileNames)[number]>(directory).write({
      "key.pem": keys.key,
      "cert.pem": keys.cert,
      "ca.pem": certificatesOf(contacts),
      "scrape.yml": scrapeConfiguration(directory, targets),
    });
    return { path: join(directory, "scrape.yml"), targets };
  });
}

const certificatesOf = ({ authorities }: Registered["contacts"]): string =>
  authorities.map((certificate) => new X509Certificate(certificate).toString()).join("");

function scrapeConfiguration(directory: string, targets: readonly string[]): string {
  const tls = {
    ca_file: join(directory, "ca.pem"),
    cert_file: join(directory, "cert.pem"),
    key_file: join(directory, "key.pem"),
    server_name: serverName,
  };
  const job = { job_name: "blixard", scheme: "https", tls_config: tls, static_configs: [{ targets }] };
  return stringify({ scrape_configs: [job] }, { lineWidth: 0 });
}
