/** The dialogs of a VM come from the table of settings, and do what their commands do. */

import { Parser } from "@oclif/core";
import { compareSync } from "bcryptjs";
import { expect, test } from "vitest";
import { changeFlags } from "../../../src/client/settings/change-flags.ts";
import { settingFlags, settingsOf } from "../../../src/client/settings/setting-flags.ts";
import { newestLevel } from "../../../src/core/state-machine/model/level.ts";
import { errorOf } from "../../../src/web/server/actions.ts";
import { Fields } from "../../../src/web/server/fields.ts";
import { changeOf, createRequest } from "../../../src/web/server/vm-forms.ts";
import { refusalText } from "../../../src/web/views/refusal-text.ts";
import { formSections, type Purpose } from "../../../src/web/views/vm-form.ts";
import { create, StateLog } from "../core/state-machine/state-log.ts";

const fieldsFor = (purpose: Purpose) => formSections(purpose, {}).flatMap(({ fields }) => fields);
const flagsFor = (purpose: Purpose) => fieldsFor(purpose).map(({ flag }) => flag);
const requestOf = async (values: object) => (await createRequest(new Fields({ name: "a", ...values }))).request;
const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl anna";

test("each flag of a setting has one field, with a label of its own", () => {
  expect(flagsFor("create").sort()).toEqual([...Object.keys(settingFlags), "os"].sort());
  expect(flagsFor("change").sort()).toEqual([...Object.keys(changeFlags), "disk"].sort());
  expect(new Set(fieldsFor("create").map(({ label }) => label)).size).toBe(flagsFor("create").length);
});

test("the dialog makes the same request as the command", async () => {
  const values = { memory: "2GiB", disk: "10GiB", health: "tcp:80", priority: "7", project: "shop", cpu: "host" };
  const lists = { publish: "8080:80 8443:443", apart: "app=db", volume: "data=1GiB", network: "lan" };
  const argv = Object.entries({ ...values, ...lists }).flatMap(([flag, text]) =>
    text.split(" ").map((word) => `--${flag}=${word}`),
  );
  const { flags } = await Parser.parse([...argv, "--preempt"], { flags: settingFlags });
  expect(await requestOf({ ...values, ...lists, preempt: "yes", description: "--cpus 2" })).toEqual({
    ...settingsOf(flags),
    name: "a",
    node: "",
    start: true,
    bindsDisk: true,
    choosesStopTimeout: true,
    description: "--cpus 2",
  });
});

test("the preset for Windows fills the fields that are empty", async () => {
  const request = await requestOf({ os: "windows", "disk-bus": "scsi" });
  expect(request).toMatchObject({ firmware: "secure", tpm: true, diskBus: "scsi", nicModel: "e1000e" });
});

test("the field of a flag that names a file has the content, and never a path", async () => {
  const { cloudInit } = await requestOf({ "ssh-key": `${key}\r\n${key}2`, "user-data": "#!/bin/sh\r\ntrue" });
  expect(cloudInit).toMatchObject({ sshKeys: [key, `${key}2`], userData: "#!/bin/sh\ntrue" });
  const path = import.meta.filename;
  expect(compareSync(path, (await requestOf({ "password-file": path.slice(0, 72) })).cloudInit!.passwordHash!)).toBe(
    true,
  );
  for (const flag of ["ssh-key", "user-data", "meta-data", "network-config"])
    await expect(requestOf({ [flag]: path }), flag).rejects.toThrow(/^(cloud-init would ignore )?the text in “/);
});

test("all attempts of one action send the same hash of a password, and other actions another one", async () => {
  const hashOf = async (id: string) =>
    (await requestOf({ id, "password-file": " pass word" })).cloudInit!.passwordHash!;
  const first = await hashOf("1");
  const again = await hashOf("1");
  const other = await hashOf("2");
  expect([again === first, other === first, compareSync(" pass word", first)]).toEqual([true, false, true]);
});

test("in a change, an empty field removes its setting, unless every VM has it or it is a secret", async () => {
  const emptied = { publish: "", offline: "", memory: "", disk: "", "password-file": "", "user-data": "" };
  expect(await changeOf(new Fields({ ...emptied, cpus: "2" }))).toMatchObject({
    given: { cpus: 2 },
    unset: ["publish", "offline"],
    fields: {},
  });
});

test("an emptied firewall or network is refused, because its default gives more access", async () => {
  await expect(changeOf(new Fields({ allow: " " }))).rejects.toThrow("would open all ports");
  await expect(changeOf(new Fields({ network: "" }))).rejects.toThrow("outbound NAT");
});

test.each([
  ["the command is refused: field spec.labels must be KEY=VALUE", "Labels must be KEY=VALUE"],
  ["the command is refused: field labels must be KEY=VALUE", "Labels must be KEY=VALUE"],
  ["field settings.cloudInit.hostname must be a name", "Host name must be a name"],
  ["field spec.place.near must be a list", "Placement must be a list"],
  ["field graceMs must be a number", "the grace must be a number"],
  ["VM a cannot; without --live it is stopped and started again", "VM a cannot; it can move with a restart"],
  ["there is no VM field", "there is no VM field"],
])("%s is said with the names of the dialog", (message, text) => {
  expect(refusalText(message)).toBe(text);
});

test("the phrase of a malformed command gives the field, whatever its text says", () => {
  const reply = StateLog.started(newestLevel).run(create("web", { cpus: 0 }));
  expect(reply).toMatchObject({ message: expect.stringContaining("field command.spec.cpus must") });
  const shown = refusalText("reworded", reply.ok ? undefined : reply.phrase);
  expect(shown).toBe("CPUs must be a whole number of at least 1: a VM needs a processor");
});

test("a value that its flag refuses is named by its field", async () => {
  const { message } = errorOf(await requestOf({ publish: "80" }).catch((error: unknown) => error), false);
  expect(message).toBe('Ports: "80" has only one port, and no port is chosen for you');
});
