import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { compareSync, hashSync } from "bcryptjs";
import { describe, expect, onTestFinished, test } from "vitest";

import { withMachineId, withOrigin } from "../../../../../src/core/state-machine/model/vms/guest-identity.ts";
import { seedImage } from "../../../../../src/drivers/qemu/guests/seed.ts";
import { filesIn } from "./iso-files.ts";

const mac = "52:54:00:00:00:01";
const guest = { name: "web", uuid: "0b5c0d6e-7a8f-4b1c-9d2e-3f4a5b6c7d8e", nics: [{ mac }] };

describe("the settings for cloud-init", () => {
  test("are a file system with the label that cloud-init looks for", () => {
    const { label, files } = filesIn(seedImage(guest));
    expect(label).toBe("cidata");
    expect(files["meta-data;1"]).toBe(`instance-id: "${guest.uuid}"\nlocal-hostname: "web"\n`);
    expect(files["user-data;1"]).toMatch(/^#cloud-config\n/);
    expect(JSON.parse(files["network-config;1"]!)).toEqual({
      version: 2,
      ethernets: { id0: { match: { macaddress: mac }, dhcp4: true } },
    });
  });

  test("let a guest in a private network ask only the name server of that network", () => {
    const nics = [{ mac, network: "lan", addresses: ["10.100.0.2/16"] }, { mac: "52:54:01:00:00:01" }];
    const { files } = filesIn(seedImage({ ...guest, nics }));
    expect(JSON.parse(files["network-config;1"]!).ethernets).toEqual({
      id0: {
        match: { macaddress: mac },
        dhcp4: true,
        nameservers: { addresses: ["10.100.0.1"], search: ["lan.internal"] },
      },
      id1: {
        match: { macaddress: "52:54:01:00:00:01" },
        addresses: ["10.0.2.15/24"],
        routes: [{ to: "0.0.0.0/0", via: "10.0.2.2" }],
      },
    });
  });

  test("define the static addresses of each network interface", () => {
    const nics = [
      { mac },
      {
        mac: "52:54:01:00:00:01",
        bridge: "br0",
        addresses: ["10.0.0.5/24", "fd00::5/64"],
        gateways: ["10.0.0.1", "fd00::1"],
        dns: ["10.0.0.2"],
      },
    ];
    const { files } = filesIn(seedImage({ ...guest, nics }));
    expect(JSON.parse(files["network-config;1"]!).ethernets).toEqual({
      id0: { match: { macaddress: mac }, dhcp4: true },
      id1: {
        match: { macaddress: "52:54:01:00:00:01" },
        addresses: ["10.0.0.5/24", "fd00::5/64"],
        routes: [
          { to: "0.0.0.0/0", via: "10.0.0.1" },
          { to: "::/0", via: "fd00::1" },
        ],
        nameservers: { addresses: ["10.0.0.2"] },
      },
    });
  });

  test("reach a gateway outside of the subnet directly", () => {
    const addresses = ["203.0.113.5/32", "2001:db8:1::5/64"];
    const nics = [{ mac, bridge: "br0", addresses, gateways: ["198.51.100.1", "fe80::1"] }];
    const { files } = filesIn(seedImage({ ...guest, nics }));
    expect(JSON.parse(files["network-config;1"]!).ethernets.id0.routes).toEqual([
      { to: "198.51.100.1/32", via: "0.0.0.0", scope: "link" },
      { to: "0.0.0.0/0", via: "198.51.100.1", "on-link": true },
      { to: "fe80::1/128", via: "::", scope: "link" },
      { to: "::/0", via: "fe80::1", "on-link": true },
    ]);
  });

  test("keep a name that YAML would read as a number or as false", () => {
    for (const name of ["123", "no", "1e3"])
      expect(filesIn(seedImage({ ...guest, name })).files["meta-data;1"]).toContain(`\nlocal-hostname: "${name}"\n`);
  });

  test("contain what the user has given, in files of any length", () => {
    const cloudInit = {
      hostname: "db.example",
      sshKeys: ['ssh-ed25519 AAAA "quoted" comment: x'],
      passwordHash: "$2y$10$abcdefghijklmnopqrstuv",
      userData: `#cloud-config\n# ${"ä".repeat(9_000)}\n`,
      networkConfig: "version: 2\n",
      metaData: '{"local-hostname":"db.example.org","availability zone":"a"}',
    };
    const { files } = filesIn(seedImage({ ...guest, cloudInit }));
    expect(files["meta-data;1"]).toContain('\npublic-keys: ["ssh-ed25519 AAAA \\"quoted\\" comment: x"]\n');
    expect(files["meta-data;1"]).toContain('\nlocal-hostname: "db.example.org"\n');
    expect(files["meta-data;1"]).toContain('\n"availability zone": "a"\n');
    expect(files["user-data;1"]).toBe(cloudInit.userData);
    expect(files["network-config;1"]).toBe(cloudInit.networkConfig);
    expect(files["vendor-data;1"]).toBe(
      `#cloud-config\n{"password":"${cloudInit.passwordHash}","chpasswd":{"expire":false}}\n`,
    );
  });

  test("name bcrypt as cloud-init knows it, so that the hash does not become the password", () => {
    const hash = hashSync("secret", 4);
    expect(hash).toMatch(/^\$2b\$/);
    const { files } = filesIn(seedImage({ ...guest, cloudInit: { passwordHash: hash } }));
    const { password } = JSON.parse(files["vendor-data;1"]!.replace("#cloud-config", ""));
    expect(password).toMatch(/^\$2y\$/);
    expect(compareSync("secret", password)).toBe(true);
  });
});

describe("the settings of a restored VM", () => {
  const origin = { uuid: "11111111-1111-4111-8111-111111111111", macs: [mac] };
  const cloudInit = withOrigin({ hostname: "db", passwordHash: "$2y$10$abcdefghijklmnopqrstuv" }, origin);
  const otherMac = "52:54:00:00:00:02";
  const filesWith = (address: string) => filesIn(seedImage({ ...guest, nics: [{ mac: address }], cloudInit })).files;
  const partsWith = (address: string): { type: string; content: string }[] =>
    JSON.parse(filesWith(address)["vendor-data;1"]!.replace("#cloud-config-archive\n", ""));

  test("have the identity and the password of the original, and the present MAC address", () => {
    const files = filesWith(otherMac);
    expect(files["meta-data;1"]).toContain(`instance-id: "${origin.uuid}"\nlocal-hostname: "db"\n`);
    expect(files["network-config;1"]).toContain(otherMac);
    expect(partsWith(otherMac)).toMatchObject([
      { type: "text/cloud-boothook" },
      { type: "text/cloud-config", content: expect.stringContaining(cloudInit.passwordHash!) },
    ]);
  });

  /** Returns a function that runs the script of a boot on files in a directory, with commands that only print. */
  function guestFiles(hasBooted: boolean): (address: string) => { reboots: boolean; renews: boolean } {
    const root = mkdtempSync(join(tmpdir(), "blixard-seed-"));
    onTestFinished(() => rmSync(root, { recursive: true }));
    for (const folder of ["var/lib/cloud/instance/sem", "etc/cloud/cloud.cfg.d", "dev", "bin"])
      mkdirSync(join(root, folder), { recursive: true });
    if (hasBooted) writeFileSync(join(root, "var/lib/cloud/instance/sem/config_ssh"), "");
    for (const name of ["systemctl", "reboot", "sync", "sleep"])
      writeFileSync(join(root, "bin", name), `#!/bin/sh\necho ${name} "$@"\n`, { mode: 0o755 });
    for (const name of ["cat", "rm", "ls"]) symlinkSync(`/bin/${name}`, join(root, "bin", name));
    return (address) => {
      const script = partsWith(address)[0]!.content.replaceAll(/\/(var|etc|dev\/console)/g, `${root}$&`);
      const output = execFileSync("/bin/sh", ["-c", script], { env: { PATH: join(root, "bin") }, encoding: "utf8" });
      const renewal = join(root, "etc/cloud/cloud.cfg.d/99-blixard-network.cfg");
      const renews = existsSync(renewal) && readFileSync(renewal, "utf8").includes("network: {when: [boot]}");
      return { reboots: output.includes("reboot"), renews };
    };
  }
  const [nothing, renewal] = [false, true].map((is) => ({ reboots: is, renews: is }));

  test("renew the network once after each change of the MAC address", () => {
    const bootWith = guestFiles(true);
    expect([mac, otherMac, otherMac, mac, mac].map(bootWith)).toEqual([nothing, renewal, nothing, renewal, nothing]);
  });

  test("do not interrupt a first boot", () => {
    expect([otherMac, otherMac].map(guestFiles(false))).toEqual([nothing, nothing]);
  });
});

describe("the settings of a clone", () => {
  const ids = ["22222222-2222-4222-8222-222222222222", "33333333-3333-4333-8333-333333333333"] as const;
  const filesWith = (cloudInit: object, id: string = ids[0]) =>
    filesIn(seedImage({ ...guest, cloudInit: withMachineId(cloudInit, id) })).files;
  const scriptIn = (files: Record<string, string>): string =>
    JSON.parse(files["vendor-data;1"]!.replace("#cloud-config-archive\n", ""))[0].content;

  test("keep the first boot from asking for the lease of the original", () => {
    const plain = filesWith({});
    expect(plain["meta-data;1"]).toContain('dsmode: "local"');
    expect(plain["network-config;1"]).not.toContain("dhcp-identifier");
    const withUserData = filesWith({ userData: "#include\nhttp://192.0.2.1/setup\n" });
    expect(withUserData["meta-data;1"]).not.toContain("dsmode");
    expect(withUserData["network-config;1"]).toContain('"dhcp-identifier":"mac"');
    expect(scriptIn(withUserData)).toContain(`network: ${plain["network-config;1"]}`);
  });

  test("renew the machine ID once, and leave alone what the owner writes there", () => {
    const root = mkdtempSync(join(tmpdir(), "blixard-seed-"));
    onTestFinished(() => rmSync(root, { recursive: true }));
    for (const folder of ["var/lib/cloud", "etc/cloud/cloud.cfg.d", "dev", "bin"])
      mkdirSync(join(root, folder), { recursive: true });
    for (const name of ["systemctl", "sync", "sleep", "umount", "ip"])
      writeFileSync(join(root, "bin", name), `#!/bin/sh\necho ${name} "$@"\n`, { mode: 0o755 });
    for (const name of ["cat", "rm"]) symlinkSync(`/bin/${name}`, join(root, "bin", name));
    const path = join(root, "etc/machine-id");
    const boot = (id: string) => {
      const script = scriptIn(filesWith({}, id)).replaceAll(/\/(var|etc|sys|dev\/console)/g, `${root}$&`);
      const output = execFileSync("/bin/sh", ["-c", script], { env: { PATH: join(root, "bin") }, encoding: "utf8" });
      return [output.includes("reboot"), existsSync(path) && readFileSync(path, "utf8").slice(0, 4)];
    };
    expect(boot(ids[0])).toEqual([false, false]);
    writeFileSync(path, "1111");
    expect([boot(ids[0]), boot(ids[0])]).toEqual([
      [true, "2222"],
      [false, "2222"],
    ]);
    writeFileSync(path, "mine");
    expect([boot(ids[0]), boot(ids[1])]).toEqual([
      [false, "mine"],
      [true, "3333"],
    ]);
  });

  test("ignore a machine ID of another form, which would become a part of the script", () => {
    const cloudInit = { metaData: JSON.stringify({ "blixard-machine-id": "x; reboot" }) };
    expect(filesIn(seedImage({ ...guest, cloudInit })).files["vendor-data;1"]).toBeUndefined();
  });
});
