import { fc, test as property } from "@fast-check/vitest";
import { describe, expect, test } from "vitest";

import { cephSettingProblem, listedCephSettings } from "../../../src/core/state-machine/model/disks/ceph-settings.ts";
import { UserError } from "../../../src/base/errors.ts";
import { parseCephIni } from "../../../src/cli/flags/ceph-ini.ts";
import { parseCephConfig, parseKeyring } from "../../../src/cli/flags/ceph-source.ts";
import { configText, keyringText } from "../../../src/drivers/ceph/ceph-files.ts";

const fsid = "6c1f0a52-93d4-4b7e-8a35-0d2e7f419bc8";
const key = "AQDvvTZrAAAAABAAq3+Xk0v/9mJ2cN7yLw4hTg==";
const otherKey = "AQDvvTZrAAAAABAAZZZZk0v/9mJ2cN7yLw4hTg==";
const config = (text: string) => parseCephConfig(text, "ceph.conf", "blixard");

describe("ceph.conf", () => {
  test("as cephadm writes it", () => {
    const monitors = "[v2:10.0.0.1:3300/0,v1:10.0.0.1:6789/0] [v2:[fd00::2]:3300/0,v1:[fd00::2]:6789/0]";
    const text = `# minimal ceph.conf for ${fsid}\n[global]\n\tfsid = ${fsid}\n\tmon_host = ${monitors}\n`;
    expect(config(text)).toEqual({ settings: { fsid, mon_host: monitors }, ignored: [] });
  });

  test("as Proxmox writes it: the other settings of clients are named, and those of servers are not", () => {
    const text = `[global]
\t auth_client_required = cephx
\t cluster_network = 10.1.0.1/24
\t fsid = ${fsid}
\t mon_host = 10.0.0.1 10.0.0.2 10.0.0.3
\t ms_bind_ipv6 = false

[client]
\t keyring = /etc/pve/priv/$cluster.$name.keyring

[client.crash]
\t keyring = /etc/pve/ceph/$cluster.$name.keyring

[mon.pve1]
\t public_addr = 10.0.0.1
`;
    expect(config(text)).toEqual({
      settings: { fsid, mon_host: "10.0.0.1 10.0.0.2 10.0.0.3", ms_bind_ipv6: "false" },
      ignored: ["auth_client_required", "cluster_network", "keyring"],
    });
  });

  test.each([
    ["spaces in a name", "[global]\nmon host = a", "a"],
    ["a dash in a name", "[global]\nmon-host=a", "a"],
    ["comments", "; one\n[global] # two\nmon_host = a ; b\n# mon_host = c \\\n", "a"],
    ["quotes", `[global]\nmon_host = "a b" # c`, "a b"],
    ["an escaped semicolon", "[global]\nmon_host = a\\;b", "a,b"],
    ["a continued line", "[global]\nmon_host = a \\\n   b", "a b"],
    ["a repetition", "[global]\nmon_host = a\n[global]\nmon_host = b", "b"],
    ["[client] before [global]", "[client]\nmon_host = a\n[global]\nmon_host = b", "a"],
    ["the user before [client]", "[client.blixard]\nmon_host = a\n[client]\nmon_host = b", "a"],
    ["another user", "[global]\nmon_host = a\n[client.other]\nmon_host = b", "a"],
  ])("%s", (_, text, monitors) => expect(config(text).settings).toEqual({ mon_host: monitors }));

  test.each([
    ["[global]\nfsid = x\nmon_host = a", /line 2 of ceph.conf: fsid must be a UUID/],
    ["[global]\nmon_host = $host", /line 2 of ceph.conf: mon_host must be/],
    ["[mon.a]\nmon_addr = 10.0.0.1", /names no monitors/],
    ["mon_host = a", /line 1 of ceph.conf is not a section/],
    ["[global]\nmon_host", /line 2 of ceph.conf is not a section or NAME = VALUE/],
  ])("refuses %j", (text, message) => expect(() => config(text)).toThrow(message));
});

describe("a keyring", () => {
  const caps = `\tcaps mon = "profile rbd, allow command \\"auth rm\\" with entity prefix client.blixard-"\n`;
  const two = `[client.admin]\n\tkey = ${otherKey}\n[client.blixard]\n\tkey = ${key}\n${caps}[mon.]\n\tkey = ${otherKey}\n`;

  test("with one client", () => {
    expect(parseKeyring(`[client.a.b]\n\tkey = ${key}\n${caps}`, "k")).toEqual({ user: "a.b", key });
  });

  test("with several, the user must choose", () => {
    expect(() => parseKeyring(two, "k")).toThrow("k has the keys of several users: admin, blixard");
    for (const name of ["blixard", "client.blixard"]) expect(parseKeyring(two, "k", name).key).toBe(key);
    expect(() => parseKeyring(two, "k", "other")).toThrow("k has no key of client.other");
  });

  test("a cut key is refused", () => {
    expect(() => parseKeyring(keyringText("a", key.slice(0, -5)), "k")).toThrow(/line 2 of k is damaged/);
  });
});

describe("properties", () => {
  const word = fc.stringMatching(/^[a-z]{1,8}$/);
  const written = fc.record({
    words: fc.array(word, { minLength: 1, maxLength: 3 }),
    between: fc.constantFrom("_", " ", "-", "  "),
    value: fc.string({ unit: "grapheme-ascii" }).map((text) => text.replaceAll(/\p{Cc}/gu, "").trim()),
    quote: fc.constantFrom("", '"', "'"),
    comment: fc.constantFrom("", " # a = b", "; [c]"),
  });

  property.prop([fc.array(written)])("each way to write an entry is read as that entry", (entries) => {
    const lines = entries.map(({ words, between, value, quote, comment }) => {
      const escaped = value.replaceAll(/[\\#;"']/g, "\\$&");
      return `\t${words.join(between)} = ${quote}${escaped}${quote}${comment}`;
    });
    const read = parseCephIni(["[global]", ...lines].join("\n"), "f", "");
    expect(read.map(({ name, value }) => [name, value])).toEqual(entries.map((it) => [it.words.join("_"), it.value]));
  });

  test("an escaped backslash at the end of a line does not continue it", () => {
    expect(parseCephIni("[global]\na = \\\\\nb = c", "f", "").map(({ value }) => value)).toEqual(["\\", "c"]);
  });

  const pieces = [
    "[global]",
    "[client.blixard]",
    "\n",
    "\n",
    "mon_host = ",
    "key = ",
    "log file = ",
    "=",
    "\\",
    '"',
    "#",
  ];
  const anyText = fc
    .array(fc.oneof(fc.constantFrom(...pieces, key, "\nmon_host = a\n"), fc.string({ maxLength: 3 })), {
      maxLength: 12,
    })
    .map((parts) => `[global]\n${parts.join("")}`);

  property.prop([anyText], { numRuns: 2_000 })(
    "no error and no note has a key, and only listed settings pass",
    (text) => {
      const said = [() => config(text).ignored, () => parseKeyring(text, "k").user].map((read) => {
        try {
          return read();
        } catch (error) {
          expect(error).toBeInstanceOf(UserError);
          return (error as UserError).message;
        }
      });
      expect(said.join()).not.toContain(key.slice(16, 30));
      if (typeof said[0] === "string") return;
      const { settings } = config(text);
      expect(listedCephSettings).toEqual(expect.arrayContaining(Object.keys(settings)));
      expect(config(configText(settings, "keyring")).settings).toEqual(settings);
    },
  );

  test("the daemon's check refuses other settings, and values that would add a line", () => {
    expect(cephSettingProblem("plugin_dir", "/tmp")).toMatch(/takes only these settings/);
    expect(cephSettingProblem("constructor", "a")).toMatch(/takes only these settings/);
    expect(cephSettingProblem("mon_host", "a\nlog_file = /x")).toMatch(/mon_host must be/);
  });
});
