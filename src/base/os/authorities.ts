/** The certificate authorities for servers outside of the cluster. Node.js alone ignores those of the system. */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type SecureContext, createSecureContext, rootCertificates } from "node:tls";
import { ignore, tryOr } from "./expected-errors.ts";

/** Where Debian, Fedora, SUSE and Alpine keep the authorities that the system trusts. */
const systemBundles = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/ssl/cert.pem",
];

/** The last content of each file and directory that could be read. */
const texts = new Map<string, string>();
const listings = new Map<string, readonly string[]>();
let latest: { readonly files: string; readonly context: SecureContext } | undefined;

// The process of the web console gives up root after it has loaded its code, and may then be unable to read the files.
readFiles();

/** Returns the authorities of Node.js, of the system or `SSL_CERT_FILE`, and of the other variables, in PEM. */
export function trustedAuthorities(): string[] {
  const added = readFiles().match(/-----BEGIN [A-Z0-9 ]*CERTIFICATE-----[^-]+-----END [A-Z0-9 ]+-----/g) ?? [];
  // Most authorities of the system are those of Node.js with other line breaks, and parsing each takes time.
  const distinct = new Map([...rootCertificates, ...added].map((pem) => [pem.replaceAll(/\s/g, ""), pem]));
  return [...distinct.values()];
}

/** Returns a context for TLS clients with `trustedAuthorities`. It is made again only when the files change. */
export function trustingContext(): SecureContext {
  const files = readFiles();
  if (latest?.files !== files) latest = { files, context: createSecureContext({ ca: trustedAuthorities() }) };
  return latest.context;
}

function readFiles(): string {
  const { SSL_CERT_FILE: chosen, SSL_CERT_DIR: directories = "", NODE_EXTRA_CA_CERTS: extra } = process.env;
  const added = [extra, ...directories.split(":").flatMap(hashedFilesIn)].map((path) => firstReadable([path]));
  return [firstReadable([chosen, ...systemBundles]), ...added].join("\n");
}

/** OpenSSL reads only the files that `openssl rehash` has named. */
function hashedFilesIn(directory: string): readonly string[] {
  if (directory === "") return [];
  tryOr(() => listings.set(directory, readdirSync(directory)), ignore("absent"));
  const names = listings.get(directory) ?? [];
  return names.filter((name) => /^[\da-f]{8}\.\d+$/.test(name)).map((name) => join(directory, name));
}

function firstReadable(paths: readonly (string | undefined)[]): string {
  for (const path of paths) {
    if (!path) continue;
    // Each system has only one of the bundles.
    tryOr(() => texts.set(path, readFileSync(path, "utf8")), ignore("absent"));
    const text = texts.get(path);
    if (text !== undefined) return text;
  }
  return "";
}
