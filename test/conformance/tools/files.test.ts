/**
 * Files that standard tools read, too, mean the same here, or are refused with the cause (docs/reference/inputs.md).
 */

import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { parseCephConfig } from "../../../src/cli/flags/ceph-source.ts";
import { parsePublicKeys } from "../../../src/client/settings/ssh-key-file.ts";
import { checkSums } from "../../../src/client/importers/checksums.ts";
import { withRawData } from "../../../src/client/importers/disk-image.ts";
import { isWholeSshKey } from "../../../src/daemon/services/vms/ssh-key.ts";
import { resolversIn } from "../../../src/base/os/resolv-conf.ts";
import { skipWithout } from "../../optional-programs.ts";
import { bootDisk } from "../../system/support/boot-disk.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-tools-"));
const at = (name: string): string => join(scratch, name);
const sh = (script: string, input = ""): string =>
  execFileSync("sh", ["-ec", script], { cwd: scratch, encoding: "utf8", input, stdio: "pipe" });
afterAll(() => rmSync(scratch, { recursive: true }));

describe("public SSH keys", () => {
  const newKey = (name: string, options: string): string =>
    sh(`ssh-keygen -q -N '' -C 'anna at work' ${options} -f ${name}; cat ${name}.pub`).trim();
  const fingerprints = (text: string): string => sh("ssh-keygen -l -f -", `${text}\n`);

  test("are those that ssh-keygen finds", (context) => {
    skipWithout(context, "ssh-keygen");
    const keys = ["-t ed25519", "-t ecdsa -b 384", "-t rsa -b 1024"].map((kind, index) => newKey(`k${index}`, kind));
    const certificate = sh("ssh-keygen -q -s k0 -I anna k1.pub; cat k1-cert.pub");
    const [type, data] = keys[0]!.split(" ");
    const spaced = [`${type}\t${data}\tanna`, `  ${type}   ${data}`];
    for (const text of [`# team\n\n${keys.join("\n")}`, certificate, ...spaced]) {
      const read = parsePublicKeys(text, "keys");
      expect(fingerprints(read.join("\n"))).toBe(fingerprints(text));
      for (const key of read) expect(isWholeSshKey(key.split(" ")[0]!, key.split(" ")[1]!)).toBe(true);
    }
    for (const before of ['from="10.0.0.0/8",no-pty', 'command="echo a b"', "cert-authority", "host.example"]) {
      expect(fingerprints(`${before} ${keys[0]}`)).toBe(fingerprints(keys[0]!));
      expect(() => parsePublicKeys(`${keys[1]}\n${before} ${keys[0]}`, "keys")).toThrow(/has options .* in line 2/);
    }
  });

  test.for(["RFC4716", "PKCS8", "PEM"])("in the format %s get a command that converts them", (format, context) => {
    skipWithout(context, "ssh-keygen");
    const key = newKey(format, "-t rsa -b 1024");
    const exported = sh(`ssh-keygen -e -m ${format} -f ${format}.pub | tee exported`);
    const refusal = { place: { next: expect.stringContaining(`ssh-keygen -i -m ${format} -f exported`) } };
    expect(() => parsePublicKeys(exported, "exported")).toThrow(expect.objectContaining(refusal));
    expect(key).toContain(parsePublicKeys(sh(`ssh-keygen -i -m ${format} -f exported`), "converted")[0]);
  });
});

describe("a packed disk", () => {
  const raw = bootDisk("ready", 2 ** 20);
  writeFileSync(at("disk"), raw);
  const halves = (program: string): string => `head -c 5000 disk | ${program}; tail -c +5001 disk | ${program}`;
  const content = (name: string) => withRawData(at(name), false, async ({ path }) => readFileSync(path));

  test.for([
    ["gzip", halves("gzip")],
    ["gzip", "gzip <disk; head -c 512 /dev/zero"],
    ["bzip2", halves("bzip2")],
    ["xz", `${halves("xz")}; head -c 8 /dev/zero`],
    ["xz", "xz --format=lzma <disk"],
    ["zstd", halves("zstd")],
    ["zstd", "cat disk | zstd --long=28"],
    ["pzstd", "pzstd -q -c disk"],
  ])("is unpacked as by %s, after: %s", async ([program, script], context) => {
    skipWithout(context, program!);
    sh(`{ ${script}; } >packed`);
    expect((await content("packed")).equals(raw)).toBe(true);
  });

  test.for([
    ["zip", "zip -q - disk >foreign", "a ZIP archive"],
    ["zip", "zip -q - disk | gzip >foreign", "a ZIP archive"],
    ["qemu-img", "qemu-img convert -f raw -O qed disk foreign", "a QED disk"],
    ["qemu-img", "qemu-img convert -f raw -O parallels disk foreign", "a Parallels disk"],
  ])("of %s is named, and not taken for a raw disk: %s", async ([program, script, name], context) => {
    skipWithout(context, program!);
    sh(script!);
    await expect(content("foreign")).rejects.toThrow(`${name}, which cannot be imported`);
  });
});

test.for([
  "sha256sum -- *",
  "sha256sum --binary -- *",
  "sha256sum --tag -- *",
  "sha512sum --tag -- *",
  "sha256sum ./* ../sums/*.img",
  "sha256sum -- *; cd ..; sha256sum other/*",
  "sha256sum -- * | sed 's/  / /'",
  "sha256sum -- * | sed 's/$/\\r/'",
])("a list of checksums is understood after: %s", async (script, context) => {
  skipWithout(context, "sha256sum");
  const names = ["a.img", "with blank (1).img", "back\\slash.img"];
  for (const folder of ["sums", "other"]) mkdirSync(at(folder), { recursive: true });
  for (const name of names) writeFileSync(at(`sums/${name}`), name);
  writeFileSync(at("other/a.img"), "another content");
  sh(`cd sums; { ${script}; } >../list`);
  const files = names.map((name) => at(`sums/${name}`));
  await checkSums(files, { checksums: at("list") });
  writeFileSync(files[2]!, "changed");
  await expect(checkSums(files, { checksums: at("list") })).rejects.toThrow("is not the published file");
});

test("the name servers of resolv.conf are those of the C library", (context) => {
  skipWithout(context, "gcc", "unshare");
  if (spawnSync("unshare", ["-rm", "true"]).status !== 0) context.skip("this user cannot make a mount namespace");
  const program = `#include <netdb.h>
    #include <resolv.h>
    int main(void) {
      res_init();
      for (int at = 0; at < _res.nscount; at++) {
        void *address = _res.nsaddr_list[at].sin_family ? &_res.nsaddr_list[at] : (void *) _res._u._ext.nsaddrs[at];
        char text[99];
        getnameinfo(address, sizeof(struct sockaddr_in6), text, sizeof text, 0, 0, NI_NUMERICHOST);
        puts(text);
      }
    }`;
  sh("gcc -x c -o servers -", program);
  for (const lines of [
    ["# nameserver 192.0.2.9", "; nameserver 192.0.2.8", "search example", "nameserver\t192.0.2.1 # the first"],
    ["nameserver 2001:DB8:0:0::0053", "nameserver fe80::1%lo", "nameserver ::ffff:192.0.2.1"],
    ["nameserver 127.1", "nameserver 010.0.0.1", "nameserver 0xc0.0.2.1"],
    ["nameserver dns.example", "nameserver 192.0.2.1:53", "nameserver 192.0.2.300", "nameserver 192.0.2.2"],
    [1, 2, 3, 4].map((last) => `nameserver 192.0.2.${last}`),
  ]) {
    writeFileSync(at("resolv.conf"), `${lines.join("\n")}\n`);
    const servers = sh("unshare -rm sh -c 'mount --bind resolv.conf /etc/resolv.conf && ./servers'");
    expect(resolversIn(lines.join("\n"))).toEqual(servers.trim().split("\n"));
  }
});

test("the monitors of a ceph.conf are those that Ceph finds", (context) => {
  skipWithout(context, "ceph-conf");
  for (const text of [
    "[global]\nmon_host = 192.0.2.1 # the first\n",
    "[global]\n\tmon host=192.0.2.1,192.0.2.2 ; two\n",
    '[global]\nmon_host = "[v2:192.0.2.1:3300,v1:192.0.2.1:6789]"\n',
    "[global]\nmon_host = 192.0.2.1,\\\n192.0.2.2\n",
    "[client.vms]\nmon_host = 192.0.2.3\n[client]\nmon_host = 192.0.2.2\n[global]\nmon_host = 192.0.2.1\n",
    "[global]\nmon_host = 192.0.2.1\nmon_host = 192.0.2.2\n[client.other]\nmon_host = 192.0.2.3\n",
  ]) {
    writeFileSync(at("ceph.conf"), text);
    const found = sh("ceph-conf -c ceph.conf --name client.vms --lookup mon_host").trim();
    expect(parseCephConfig(text, "ceph.conf", "vms").settings["mon_host"], text).toBe(found);
  }
});
