/**
 * A guest gets its routes from our seed, whichever image of the catalogue it boots (row X4). The real cloud-init
 * renders the seed as that image does, and the program that the image uses applies the result in a namespace.
 * `BLIXARD_CLOUD_INIT=DIR` takes the Python package of another release.
 */

import { execFile, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, onTestFinished, test } from "vitest";
import { readCatalogue } from "../../../src/client/importers/image-catalogue.ts";
import { seedImage } from "../../../src/drivers/qemu/guests/seed.ts";
import { guestPrograms, missingGuestPrograms, missingProgram } from "../../optional-programs.ts";
import { filesIn } from "../../unit/drivers/qemu/guests/iso-files.ts";

const namespaces = ["--net", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child"];
const reason =
  missingGuestPrograms() ??
  missingProgram("dnsmasq", "dbus-daemon", "busybox") ??
  (spawnSync("unshare", [...namespaces, "true"]).status === 0 ? null : "only root may make namespaces");

const images = {
  "debian:13": ["netplan", "debian"],
  "debian:12": ["netplan", "debian"],
  "ubuntu:24.04": ["netplan", "ubuntu"],
  "alma:9": ["network-manager", "almalinux"],
  "alpine:3": ["eni", "alpine"],
} as const;

/** Only with netplan does cloud-init 22 keep a default route of IPv6. The other images have a later release. */
const cloudInit = process.env["BLIXARD_CLOUD_INIT"] ?? join(guestPrograms, "usr/lib/python3/dist-packages");
const losesIpv6 =
  reason === null && /VERSION_* = "22\./.test(readFileSync(join(cloudInit, "cloudinit/version.py"), "utf8"));

const mac = "52:54:00:12:34:56";

const networks = [
  { title: "from DHCP", addresses: [], gateways: [], via: ["10.0.2.2"] },
  {
    title: "in the subnet",
    addresses: ["203.0.113.5/24", "2001:db8:1::5/64"],
    gateways: ["203.0.113.1", "2001:db8:1::1"],
  },
  {
    title: "outside of the subnet",
    addresses: ["203.0.113.5/32", "2001:db8:1::5/64"],
    gateways: ["198.51.100.1", "fe80::1"],
  },
];

async function routesOf(
  image: keyof typeof images,
  { addresses, gateways, via = gateways }: (typeof networks)[number],
  variables = {},
) {
  const directory = mkdtempSync(join(tmpdir(), "blixard-seed-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const nics = [{ mac, bridge: "br0", addresses, gateways }];
  const { files } = filesIn(seedImage({ name: "web", uuid: "0b5c0d6e-7a8f-4b1c-9d2e-3f4a5b6c7d8e", nics }));
  writeFileSync(join(directory, "network-config"), files["network-config;1"]!);
  const hooks = JSON.parse(files["vendor-data;1"]?.replace(/^#.*/, "") ?? "[]");
  for (const { filename, content } of hooks) writeFileSync(join(directory, `hook-${filename}`), content);
  const expected = via.filter((gateway) => !(losesIpv6 && images[image][0] !== "netplan" && gateway.includes(":")));
  const destinations = expected.map((gateway) => (gateway.includes(":") ? "2001:db8:ffff::1" : "192.0.2.1"));
  const script = [
    join(import.meta.dirname, "../support/seeded-guest.sh"),
    guestPrograms,
    ...images[image],
    mac,
    ...destinations,
  ];
  const options = { cwd: directory, env: { ...process.env, PYTHONPATH: cloudInit, ...variables } };
  const { stdout, stderr } = await promisify(execFile)("unshare", [...namespaces, ...script], options);
  expect(stdout, stderr).toBe(expected.map((gateway) => `via ${gateway} dev eth0\n`).join(""));
}

test("each image of the catalogue is tried", () => {
  expect(readCatalogue("").map(({ name }) => name)).toEqual(Object.keys(images));
});

describe.skipIf(reason !== null)("a guest has a default route", () => {
  describe.for(Object.keys(images) as (keyof typeof images)[])("with %s", (image) => {
    test.for(networks)("by a gateway $title", (network) => routesOf(image, network));
  });

  test("with Alpine also if its boot hooks run before the network is up, as those of a clone do", () =>
    routesOf("alpine:3", networks[2]!, { HOOKS_FIRST: "1" }));
});
