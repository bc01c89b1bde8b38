import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { compareSync } from "bcryptjs";
import { afterAll, expect, test } from "vitest";

import { cloudInitOf } from "../../../../src/client/settings/cloud-init-flags.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-cloud-init-"));
afterAll(() => rmSync(scratch, { recursive: true }));

function write(name: string, content: string | Buffer): string {
  writeFileSync(join(scratch, name), content);
  return join(scratch, name);
}

const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIKx1 anna@laptop";

test("no flag means no settings", () => {
  expect(cloudInitOf({ "ssh-key": [] })).toBeNull();
});

test("a file that no request could carry is refused by its name", () => {
  const large = write("large", `#cloud-config\n${"#".repeat(5 << 20)}`);
  expect(() => cloudInitOf({ "ssh-key": [], "user-data": large })).toThrow(`${large} has more than 1 MiB`);
});

test("files with keys and user data are accepted in the usual encodings", () => {
  const keys = write("keys", `\ufeff# mine\r\n${key}\r\n\r\n${key}2\r\n`);
  const script = write("script", Buffer.from("\ufeff#!/bin/sh\r\necho hello\r\n", "utf16le"));
  expect(cloudInitOf({ "ssh-key": [keys], "user-data": script })).toEqual({
    hostname: "",
    sshKeys: [key, `${key}2`],
    passwordHash: "",
    userData: "#!/bin/sh\necho hello\n",
    networkConfig: "",
    metaData: "",
  });
});

test("metadata is read as YAML, and must have names", () => {
  const metaDataOf = (text: string) => cloudInitOf({ "ssh-key": [], "meta-data": write("meta", text) })?.metaData;
  expect(metaDataOf("instance-id: shop-1\nzone: a\n")).toBe('{"instance-id":"shop-1","zone":"a"}');
  expect(() => metaDataOf("- a\n")).toThrow(/has no metadata/);
  expect(() => metaDataOf("a: [\n")).toThrow(/not valid YAML/);
});

test.for([
  ["id", "-----BEGIN OPENSSH PRIVATE KEY-----\nb3Bl\n", /is a private SSH key, which must not leave/],
  ["notes", `${key}\nremember the milk\n`, /contains no public SSH key, or other lines/],
  ["nothing", "", /contains no public SSH key/],
] as const)("a key file is refused: %s", ([name, content, message]) => {
  expect(() => cloudInitOf({ "ssh-key": [write(name, content)] })).toThrow(message);
});

test("blank lines before user data and the case of its beginning do not matter", () => {
  const read = (text: string) => cloudInitOf({ "ssh-key": [], "user-data": write("typed", text) })?.userData;
  expect(read("\n\t#Cloud-Config\nruncmd: [ID]\n")).toBe("#cloud-config\nruncmd: [ID]\n");
  expect(read("\r\n#!/bin/Sh\n")).toBe("#!/bin/Sh\n");
  expect(() => read("\n\n#CLOUD-CONFIG\nhostname:\tshop\n")).toThrow(/line 4: .* there is a tab/);
});

test("user data that cloud-init would ignore is refused", () => {
  const file = write("packages.yaml", "packages: [vim]\n");
  expect(() => cloudInitOf({ "ssh-key": [], "user-data": file })).toThrow(/cloud-init would ignore .*first line/);
});

test.for([
  ["users:\n\t- name: bob\n", /line 3: cloud-init would ignore the whole file: there is a tab/],
  ["hostname:\tshop\n", /line 2: .* there is a tab/],
  ["locale: C\nhostname: shop\t\n", /line 3: .* there is a tab/],
  ["packages: [vim\n", /not valid YAML/],
  ["runcmd:\n  - a\n - b\n", /line 4: .* not valid YAML/],
  ["- vim\n", /line 2: .* no settings with names/],
] as const)("YAML that cloud-init cannot read is refused: %j", ([content, message]) => {
  const file = write("config.yaml", `#cloud-config\n${content}`);
  expect(() => cloudInitOf({ "ssh-key": [], "user-data": file })).toThrow(message);
  expect(() => cloudInitOf({ "ssh-key": [], "network-config": file })).toThrow(message);
});

test.for([
  "#cloud-config\n",
  "#cloud-config\n---\n",
  "#cloud-config\n#\tnote\nwrite_files:\n- path: 'a\tb'\n  content: |\n    all:\n    \tmake\n",
  "#cloud-config\nlocale: C\nlocale: de_DE\n",
  "#cloud-config\npackages: [\nvim\n]\n",
  '#cloud-config\nruncmd:\n - "echo a\nb"\n',
  "#cloud-config-archive\n- content: a\n",
  "## template: jinja\n#cloud-config\n{% if v1.distro == 'debian' %}\nlocale: C\n{% endif %}\n",
  "#!/bin/sh\n\techo a: b: c\n",
])("user data that cloud-init reads is accepted: %j", (content) => {
  expect(cloudInitOf({ "ssh-key": [], "user-data": write("user-data", content) })?.userData).toBe(content);
});

test("of a password only the hash is stored, which fits /etc/shadow", () => {
  const stored = cloudInitOf({ "ssh-key": [], "password-file": write("password", "pässword one\r\n") })?.passwordHash;
  expect(stored).toMatch(/^\$2y\$10\$[A-Za-z0-9./]{53}$/);
  expect(compareSync("pässword one", stored!)).toBe(true);
});

test.for([
  ["no password", "\n"],
  ["two lines", "one\ntwo\n"],
  ["a password that bcrypt would cut", "x".repeat(73)],
])("a password file is refused: %s", ([, content]) => {
  expect(() => cloudInitOf({ "ssh-key": [], "password-file": write("password", content!) })).toThrow(/one line/);
});
