import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { describe, expect, onTestFinished, test } from "vitest";
import { commandsWithFlagGroups, vmFlagGroups } from "../../../../src/cli/program/flag-help.ts";
import { commandMeanings, programMeanings } from "../../../../src/cli/program/foreign-words.ts";
import { findCommand } from "../../../../src/cli/program/program.ts";
import { intendedCommands } from "../../../../src/cli/program/intended-command.ts";
import { registry } from "../../../../src/cli/program/registry.ts";
import { helpGroups } from "../../../../src/cli/program/root-help.ts";
import { textOf } from "../../../manual.ts";
import { blixard } from "../captured.ts";

describe("`blixard --help`", () => {
  test("begins with the sentence with which package.json and the README say what blixard is", async () => {
    const [first = ""] = (await blixard("--help")).stdout.split("\n\n");
    const { description } = JSON.parse(textOf("package.json")) as { description: string };
    expect(description).toMatch(/^blixard [^.]*VMs[^.]*Raft[^.]*TLA\+[^.]*\.$/);
    expect(first.replaceAll("\n", " ")).toBe(description);
    expect(textOf("README.md").replaceAll(/\s+/g, " ")).toContain(`# blixard ${description} `);
  });

  test("continues with the first steps, and fits 80 columns", async () => {
    const lines = (await blixard("--help")).stdout.split("\n");
    expect(lines.slice(3, 10).map((line) => line.trim().split("  ")[0])).toEqual([
      "FIRST STEPS",
      "blixard init",
      "blixard vm create box --image debian:13 --wait",
      "blixard vm ssh box",
      "blixard cluster token n2",
      "blixard join TOKEN",
      "",
    ]);
    expect(lines.filter((line) => line.length > 80)).toEqual([]);
  });

  test("has each topic and each command without a topic in exactly one group, with its summary", async () => {
    const names = [...new Set(Object.keys(registry).map((id) => id.split(":")[0]))].sort();
    expect(Object.values(helpGroups).flat().sort()).toEqual(names);
    const { stdout } = await blixard("--help");
    expect([...stdout.matchAll(/^ {2}([a-z]+) {2,}[A-Z]/gm)].map(([, name]) => name).sort()).toEqual(names);
    expect(stdout).toMatch(/^FOR USERS OF VMS\n {2}vm +Virtual machines\.$/m);
  });
});

describe("the help of a command", () => {
  test.each(commandsWithFlagGroups)("%s has all its flags in groups", async (id) => {
    const { stdout } = await blixard(...id.split(":"), "--help");
    const headings = [...stdout.matchAll(/^(?:([A-Z -]+) )?FLAGS$/gm)].map(([, group]) => group);
    expect(headings).toEqual([...Object.keys(vmFlagGroups), "GLOBAL"]);
    expect(stdout).toMatch(/ NAME \[FLAGS\]\n[^]*^BASIC FLAGS\n {2}--image=/m);
    const { flags } = (await registry[id]!()).default;
    for (const name of Object.keys(flags)) expect(stdout).toMatch(new RegExp(`^ {2}--(\\[no-\\])?${name}[=\\s]`, "m"));
  });

  test.each(["vm create", "vm list", "service start", "worker register"])("%s has no empty default", async (words) => {
    const { stdout } = await blixard(...words.split(" "), "--help");
    expect(stdout).toContain("Can be");
    expect(stdout).not.toMatch(/\[default:\s*[\],]/);
  });
});

describe("words of other programs", () => {
  test("`version` prints the version", async () => {
    expect(await blixard("version")).toEqual(await blixard("--version"));
  });

  test.each([
    ["status", "`blixard cluster status` or `blixard vm status`"],
    ["ls", "`blixard vm list`"],
    ["rm", "`blixard vm delete`"],
    ["vm lsit", "`blixard vm list`"],
    ["vms", "`blixard vm list`"],
    ["node drain n1", "`blixard worker drain`"],
    ["snapshot rollback db before", "`blixard snapshot restore`"],
    ["virsh destroy db", "`blixard vm kill`"],
    ["destroy db", "`blixard vm delete` or `blixard vm kill`"],
    ["vm create db --ram 2G", "`--memory`"],
    ["vm create db --cores=2 --memroy 2G", "`--cpus` and `--memory`"],
    ["vm migrate db --target n3 --online", "`--to` and `--live`"],
    ["vm create db --target n3", "`--node`"],
    ["vm list --format json", "`--json`"],
    ["vm migrate db n3 --live", "`blixard vm migrate db --to n3 --live`"],
    ["cluster validate n2", "`blixard cluster validate --worker n2`"],
    ["node status n2", "`blixard worker status n2`"],
    ["vm exec db ls -l", "`blixard vm exec db -- ls -l`"],
    ["vm exec --timeout 5s db sh -c *", "`blixard vm exec --timeout 5s db -- sh -c '*'`"],
    ["vm exec db --timeot 5s", "`--timeout`"],
    ["task submit --cpus 1 make -j", "`blixard task submit --cpus 1 -- make -j`"],
    ["rm web", "`blixard vm delete`"],
    ["vm move web --to n2", "`blixard vm migrate`"],
    ["vm snapshot web", "`blixard snapshot create` or `blixard snapshot list`"],
  ])("`%s` names %s", async (line, commands) => {
    const { exit, stderr } = await blixard(...line.split(" "));
    expect([exit, stderr]).toEqual([2, expect.stringContaining(`Did you mean ${commands}?`)]);
  });

  test.each([
    ["vm ls", "vm list"],
    ["image rm", "image remove"],
    ["network remove", "network delete"],
    ["kv list", "kv ls"],
    ["user create", "user add"],
    ["list image", "image list"],
    ["stop web", "vm stop"],
    ["cluster ls", "cluster members"],
    ["verfy", "verify"],
    ["vm lsit", "vm list"],
    ["strat web", "vm start"],
    ["vms", "vm list"],
    ["nodes", "node list"],
    ["list vms", "vm list"],
    ["pools add", "pool add"],
    ["cluster:health", "cluster health"],
    ["node drain", "worker drain"],
    ["snapshot rollback", "snapshot restore"],
    ["vm rollback", "snapshot restore"],
    ["qm list", "vm list"],
    ["qm status 100", "vm status"],
    ["qm config 100", "vm status"],
    ["qm shutdown 100", "vm stop"],
    ["qm destroy 100", "vm delete"],
    ["qm listsnapshot 100", "snapshot list"],
    ["qm guest exec", "vm exec"],
    ["suspend db", "vm pause"],
    ["virsh destroy db", "vm kill"],
    ["virsh undefine db", "vm delete"],
    ["virsh dominfo db", "vm status"],
    ["virsh snapshot-revert db", "snapshot restore"],
    ["net-list", "network list"],
    ["vol-list", "volume list"],
    ["incus launch debian web", "vm create"],
    ["incus init debian web", "vm create"],
    ["incus copy web other", "vm clone"],
    ["incus cluster evacuate", "worker drain"],
    ["storage list", "pool list"],
  ])("`%s` means `%s`", (typed, command) => {
    expect(intendedCommands(typed.split(" "))).toEqual([command]);
  });

  test("no guess is run: the daemon gets no connection", async () => {
    let connections = 0;
    const server = createServer((socket) => ((connections += 1), socket.destroy()));
    await once(server.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void server.close());
    const addr = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    for (const line of ["vm lsit", "node drain n1", "vm migrate db n3", "vm create db --ram 1G", "vm exec db ls -l"])
      expect((await blixard(...line.split(" "), "--addr", addr)).exit, line).toBe(2);
    expect(connections).toBe(0);
    // On a busy machine, the time of the command can end before it has connected.
    const list = () => blixard("vm", "list", "--addr", addr, "--timeout", "500ms").then(() => connections);
    await expect.poll(list, { timeout: 60_000 }).toBeGreaterThan(0);
  });

  test("a flag that resembles nothing gets only the help", async () => {
    expect((await blixard("vm", "list", "--zebra")).stderr).toContain("next   See `blixard vm list --help`.");
  });

  test("the tables name only commands that exist", () => {
    const meant = [commandMeanings, ...Object.values(programMeanings)].flatMap((table) => Object.values(table).flat());
    expect(meant.filter((command) => findCommand(command.split(" ")).id !== command.replace(" ", ":"))).toEqual([]);
  });

  test("`vm restore NAME` says how to restore by name", async () => {
    const { exit, stderr } = await blixard("vm", "restore", "db");
    expect([exit, stderr]).toEqual([3, expect.stringContaining("`blixard vm restore db --at latest`")]);
    expect((await blixard("vm", "restore", "db.vmbackup")).stderr).not.toContain("--at");
  });

  test.each(["constructor", "vm bogus", "raft rm"])("`%s` means nothing", (typed) => {
    expect(intendedCommands(typed.split(" "))).toEqual([]);
  });
});
