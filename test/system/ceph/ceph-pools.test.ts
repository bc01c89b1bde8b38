/** The life of a Ceph pool, with the commands of docs/how-to/ceph.md (row D7). */

import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { afterAll, expect } from "vitest";

import { keyringText } from "../../../src/drivers/ceph/ceph-files.ts";
import { poolCaps, vmCaps } from "../../../src/drivers/ceph/ceph-rights.ts";
import { blocksIn } from "../../manual.ts";
import { missingForCeph, newCephKey, TestCeph } from "../support/ceph.ts";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { freeAddress } from "../support/free-port.ts";
import { expectRefusal, type Json, succeeded } from "../support/program.ts";
import { programDirectory } from "../support/program-directory.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { filesWith, processTexts, secretsIn } from "../support/secrets.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";
import { Shell } from "../support/typed-page.ts";
import { importLoader, waitMs } from "../support/written-vm.ts";

const run = useRun();
const step = story("a Ceph pool", { skip: (missingForCeph("ceph-mgr") ?? missingForQemu()) !== null });
const at = (name: string): string => join(run.directory, name);
const programs = ["rbd", "rados", "ceph"];

let ceph: TestCeph;
let cluster: Cluster;
let n1: TestNode;
let n2: TestNode;
let shell: Shell;
afterAll(() => ceph?.end());

/** All that commands have printed. */
let printed = "";

async function cli(line: string) {
  const outcome = await n1.cli(line.split(" "));
  printed += outcome.stdout + outcome.stderr;
  return outcome;
}

const give = (line: string): Promise<Json> => n1.json(line.split(" "));
const said = (line: string): Promise<string> => cli(line).then(({ stdout, stderr }) => stdout + stderr);
const until = (what: string, check: () => Promise<unknown>) => eventually(() => check().then(() => true), waitMs, what);

function blockWith(text: string): string {
  return blocksIn("docs/how-to/ceph.md", "console").find((one) => one.includes(text)) as string;
}

async function typeBlockWith(text: string): Promise<void> {
  await shell.typeBlock(blockWith(text), (line) =>
    line.replace("debian:13 --disk 200GiB", "loader --memory 32 --disk 4 --node n1 --stop-timeout 1s"),
  );
}

async function statesAre(...states: string[]): Promise<void> {
  await until(`the pool is ${states}`, async () =>
    expect((await give("pool list --filter name=big")).pools.map(({ state }: Json) => state)).toEqual(states),
  );
}

async function incidentsAre(...incidents: readonly object[]): Promise<void> {
  await until("the incidents of pools are as expected", async () => {
    const open = (await give("notify list")).incidents.filter(({ kind }: Json) => kind.startsWith("pool-"));
    expect(open).toMatchObject(incidents);
  });
}

/**
 * Types the command for Ceph in a message, which must change the rights of no user. Returns the user that it creates.
 */
async function followAdvice(message: string): Promise<{ readonly user: string; readonly key: string }> {
  const users = async (): Promise<readonly Json[]> =>
    JSON.parse(await ceph.admin("ceph", "auth", "ls", "--format", "json")).auth_dump;
  const before = await users();
  await shell.type(/`(ceph auth [^`]+)`/.exec(message)?.[1] as string);
  const after = await users();
  expect(after).toEqual(expect.arrayContaining([...before]));
  const { entity, key } = after.find((one) => !before.some((former) => former.entity === one.entity));
  return { user: entity.replace("client.", ""), key };
}

/**
 * Adds the programs of Ceph to the path of a daemon. They note their arguments and their environment, and fail if the
 * file `broken` has their command. The map of the OSDs has a number that is no JSON, as in Ceph 18.2.0 to 18.2.4.
 */
function install(node: TestNode): void {
  for (const name of programs) {
    const script = `#!/bin/bash
{ echo ${name} "$@"; env; } >>${at("calls")}
if echo "$*" | grep -qsFf ${at("broken")} 2>/dev/null; then echo "error: it is broken" >&2; exit 22; fi
[[ "$*" == *"osd dump"* ]] || exec /usr/bin/${name} "$@"
set -o pipefail
/usr/bin/${name} "$@" | sed 's/"application_metadata":/"score_acting":inf,&/'
`;
    writeFileSync(join(at(`path-${node.name}`), name), script, { mode: 0o755 });
  }
}

step("a cluster without such a pool runs no program of Ceph", async () => {
  const starting = TestCeph.start({ hasManager: true }).then((started) => (ceph = started));
  programDirectory(run.directory, "path");
  for (const name of readdirSync("/usr/bin").filter((one) => ![...programs, "node"].includes(one)))
    symlinkSync(join("/usr/bin", name), join(at("path"), name));
  symlinkSync(process.execPath, join(at("path"), "node"));
  cluster = await run.cluster(0);
  for (const name of ["n1", "n2"]) {
    mkdirSync(at(`path-${name}`));
    const node = await cluster.make(name);
    // A daemon must not pass the settings of its machine on.
    const environment = { PATH: `${at(`path-${name}`)}:${at("path")}`, CEPH_ARGS: "--id nobody" };
    node.launchOptions = { ...steadyVms, environment };
  }
  [n1, n2] = cluster.nodes as [TestNode, TestNode];
  install(n1);
  await Promise.all([n1.start(), n2.start(), starting]);
  await give("cluster init");
  await cluster.join(n2);
  await cluster.work("--cpus", "4", "--memory", "512", "--disk", "512");
  await importLoader(n1, run.directory);
  await give("image pull loader --node n2");
  // Nothing answers at this address. Incidents are open nevertheless.
  await give(`notify add ops --webhook http://${await freeAddress()}/`);
  shell = new Shell(run.directory, { BLIXARD_ADDR: n1.address, CEPH_CONF: ceph.adminConfigFile });
  expect(existsSync(at("calls"))).toBe(false);
});

step("`pool add` names what is wrong, for each worker, and changes nothing", async () => {
  const add = (name: string, { pool = "vms", config = "", user = ceph.user, key = ceph.key }) => {
    writeFileSync(at(`${name}.conf`), readFileSync(ceph.configFile, "utf8") + config);
    writeFileSync(at(`${name}.wrong`), keyringText(user, key));
    return cli(`pool add big --ceph ${pool} --ceph-config ${at(`${name}.conf`)} --ceph-keyring ${at(`${name}.wrong`)}`);
  };
  const refused = async (outcome: ReturnType<typeof add>, cause: RegExp) =>
    expectRefusal(await outcome, 1, "POOL_UNAVAILABLE", cause);
  const silent = add("silent", { config: `mon_host = [v2:${await freeAddress()}]\n` });
  await refused(add("key", { key: newCephKey() }), /on n1, pool big has a key that Ceph does not accept/);
  await refused(add("pool", { pool: "other" }), /Ceph has no pool other.*on n2, .*apt install ceph-common`/s);
  await refused(add("fsid", { config: `fsid = ${crypto.randomUUID()}\n` }), /another Ceph: their fsid is/);

  // The usual rights of a client of RBD are too few. The command of the message creates a user with all.
  const caps = ["mon", "profile rbd", "osd", "profile rbd pool=vms"];
  const key = (await ceph.admin("ceph", "auth", "get-or-create-key", "client.usual", ...caps)).trim();
  const lacking = await add("usual", { user: "usual", key });
  expectRefusal(lacking, 1, "POOL_UNAVAILABLE", /on n1, pool big has a key that lacks rights/);
  await refused(silent, /on n1, pool big gets no answer from the monitors of Ceph at/);
  expect((await give("pool list --filter name=big")).pools).toEqual([]);

  const advised = await followAdvice(lacking.stderr);
  writeFileSync(at("broken"), "osd dump");
  await refused(add("advised", advised), /fails the trial of a failover: .*`ceph osd dump`.*it is broken/);
  rmSync(at("broken"));
  writeFileSync(at("calls"), "");
  const added = succeeded(await add("advised", { ...advised, config: "rbd cache = true\n" }));
  expect(added.stderr).toMatch(/ignores these settings of \S+: rbd_cache\n.*on n2, pool big lacks software/);
  const ofFailover = ["osd dump", "blocklist add", "blocklist rm", " status ", "lock ls", "lock rm", "listomapkeys"];
  const ofNotes = ["setomapval", "rmomapkey", "image-meta list", "image-meta set", "image-meta remove"];
  expect([...ofFailover, ...ofNotes].filter((call) => !readFileSync(at("calls"), "utf8").includes(call))).toEqual([]);
  expect(await ceph.admin("rados", "--pool", "vms", "ls")).not.toContain("trial");
  await statesAre("available", "unavailable");
  install(n2);
  await statesAre("available", "available");
  expectRefusal(await cli(`pool add big ${run.directory}`), 6, "ALREADY_EXISTS", /name of a Ceph pool/);
});

step("the commands of the page add the pool, and create a VM", async () => {
  // Ceph refuses the user of the page unless its rights are those of `poolCaps`.
  await typeBlockWith("rbd pool init");
  await typeBlockWith("--ceph-keyring blixard.keyring");
  await typeBlockWith("vm create");
  const { pools } = await give("pool list --filter name=big");
  expect(pools).toMatchObject(["n1", "n2"].map((worker) => ({ worker, kind: "ceph", path: "vms" })));
  for (const { sizeMib, unassignedMib, freeMib } of pools) {
    expect(unassignedMib).toBe(sizeMib - 4);
    expect(Math.min(sizeMib, freeMib)).toBeGreaterThan(3_000);
  }
});

step("status, lists and `apply` do not place the disk on a worker", async () => {
  expect(await cluster.vm("db")).toMatchObject({ observed: "running", sharedPool: "big" });
  const status = await said("vm status db");
  expect(status).toMatch(/stored in +Ceph pool big/);
  expect(status).not.toMatch(/\breplica\b|has the disk|never/);
  expect((await give("volume list")).volumes).toMatchObject([{ vm: "db", nodeName: "", sharedPool: "big" }]);
  expect(await said("cluster health --members")).not.toMatch(/\bdb\b|pool big/);
  writeFileSync(at("cluster.yaml"), succeeded(await cli("export")).stdout);
  expect(await said(`apply ${at("cluster.yaml")} --dry-run`)).not.toMatch(/storage|failover/);
  expectRefusal(await cli("pool remove big"), 6, "WRONG_STATE", /in use by VM db/);
});

step("a second pool leaves the first its rights, and is refused while its images get a data pool", async () => {
  for (const pool of ["ssd", "data"]) await ceph.admin("ceph", "osd", "pool", "create", pool, "1");
  await ceph.admin("rbd", "pool", "init", "ssd");
  const add = (keyring: string) =>
    cli(`pool add fast --ceph ssd --ceph-config ${ceph.configFile} --ceph-keyring ${keyring} --size 1GiB`);
  const lacking = await add(ceph.keyringFile);
  expectRefusal(lacking, 1, "POOL_UNAVAILABLE", /lacks rights/);
  const { user } = await followAdvice(lacking.stderr);
  const keyring = at(`${user}.keyring`);

  await ceph.admin("ceph", "config", "set", "global", "rbd_default_data_pool", "data");
  const cause = /in the Ceph pool data \(rbd_default_data_pool\)/;
  expectRefusal(await add(keyring), 1, "POOL_UNAVAILABLE", cause);
  // This key can create such an image. Only the key of the VM fails.
  const caps = poolCaps("ssd").with(3, "profile rbd pool=ssd, profile rbd pool=data");
  await ceph.admin("ceph", "auth", "get-or-create", "client.both", ...caps, "-o", at("both.keyring"));
  const refused = await add(at("both.keyring"));
  expectRefusal(refused, 1, "POOL_UNAVAILABLE", cause);
  await shell.type(/`(rbd config [^`]+)`/.exec(refused.stderr)?.[1] as string);
  // As after a daemon that has ended during its trial.
  await ceph.admin("rbd", "namespace", "create", "ssd/blixard-trial-1700000000-ab");
  await ceph.admin("rbd", "create", "--size", "0", "ssd/blixard-trial-1700000000-ab/trial");
  succeeded(await add(keyring));
  expect(await ceph.admin("rbd", "namespace", "ls", "ssd")).toBe("");
  expect(await ceph.admin("ceph", "auth", "ls")).not.toContain("blixard-trial");
  await give("vm create quick --image loader --memory 32 --disk 4 --storage fast --node n1 --wait");
  await ceph.admin("ceph", "config", "rm", "global", "rbd_default_data_pool");
  await give("vm kill quick --wait");
  await give(`vm resize quick --disk 6 --timeout ${waitMs}ms`);
  await give("snapshot create db beside-second-pool");
});

step("the key of the pool creates no stronger one, and that of a VM opens no other namespace", async () => {
  const create = (user: string, caps: readonly string[]) =>
    ceph.runner().ceph(["auth", "get-or-create-key", `client.${user}`, ...caps]);
  const caps = vmCaps("vms", "blixard-a");
  const denied = { failure: "refused", errno: "EACCES" };
  await expect(create("other", caps)).rejects.toMatchObject(denied);
  await expect(create("blixard-a", caps.with(3, `${caps[3]}, allow *`))).rejects.toMatchObject(denied);
  await expect(create("blixard-a", caps.with(5, "allow *"))).rejects.toMatchObject(denied);
  const ofVm = ceph.runner({ user: "blixard-a", key: (await create("blixard-a", caps)).trim() });
  const [{ name }] = JSON.parse(await ceph.admin("rbd", "namespace", "ls", "vms", "--format", "json"));
  await expect(ofVm.rbd(["ls", `vms/${name}`])).rejects.toMatchObject({ failure: "refused", errno: "EPERM" });
  await expect(ofVm.ceph(["osd", "blocklist", "add", "127.0.0.1:0/1", "1"])).rejects.toMatchObject(denied);
  await ceph.admin("ceph", "auth", "rm", "client.blixard-a");
});

step("while Ceph is full or down, each view names the cause, and the daemons work", async () => {
  const isNamed = async (cause: RegExp): Promise<void> => {
    await statesAre("unavailable", "unavailable");
    for (const line of ["pool list", "vm status db", "cluster health"])
      await until(`${line} names the cause`, async () => expect(await said(line)).toMatch(cause));
    await give("kv put /alive yes");
  };
  await ceph.fill();
  await isNamed(/is full/);
  const text = expect.stringMatching(/is full/);
  await until("both pools are full", async () => expect(await said("pool list")).not.toMatch(/ceph.* available/));
  await give("vm delete quick --yes --wait");
  const deleting = async () => (await give("volume list --filter state=deleting")).volumes;
  expect(await deleting()).toMatchObject([{ vm: "quick", diskMib: 6, sharedPool: "fast" }]);
  expect(await said("volume list")).toMatch(/quick +Ceph pool fast +deleting/);
  expect(await ceph.admin("rbd", "namespace", "ls", "ssd")).toContain("blixard-");
  await incidentsAre({ kind: "pool-unavailable", text }, { kind: "pool-unavailable", text });
  await ceph.makeRoom();
  await until("the image is not listed", async () => expect(await deleting()).toEqual([]));
  expect(await ceph.admin("rbd", "namespace", "ls", "ssd")).toBe("");
  await give("pool remove fast");
  await statesAre("available", "available");
  await incidentsAre();
  ceph.freeze("osd");
  await isNamed(/gets no answer from the OSDs/);
  await ceph.resume();
  await statesAre("available", "available");
  await until("db runs", async () => expect((await cluster.vm("db")).observed).toBe("running"));
});

step("the pool gets a new key while its VM runs", async () => {
  const { pid } = await cluster.vmWithPid("db");
  const [creation = ""] = /ceph auth get-or-create .*/.exec(blockWith("rbd pool init")) ?? [];
  await shell.type(creation.replace("client.blixard ", "client.blixard2 ").replace("blixard.keyring", "new.keyring"));
  await typeBlockWith("new.keyring");
  await give("snapshot create db after-change");
  expect(await cluster.vm("db")).toMatchObject({ observed: "running", pid });
  await statesAre("available", "available");
});

step("no key is on a command line, or in an answer, a log, a trace or an export", async () => {
  const users: readonly Json[] = JSON.parse(await ceph.admin("ceph", "auth", "ls", "--format", "json")).auth_dump;
  const keys = [{ entity: "former", key: ceph.key }, ...users];
  const secrets = Object.fromEntries(keys.map(({ entity, key }) => [entity, Buffer.from(key, "base64").subarray(12)]));
  mkdirSync(at("exports"));
  const lines = ["pool list", "vm inspect db", "events", "cluster health --members", "notify list"].map(
    (it) => `${it} --json`,
  );
  for (const line of [...lines, "export --all", `trace export --audit ${at("exports/audit.jsonl")}`]) {
    const { status, stderr } = await cli(line);
    expect(status, stderr).toBe(0);
  }
  const texts = [printed, n1.log, n2.log, readFileSync(at("calls")), processTexts(run.directory)];
  expect(texts.flatMap((text) => secretsIn(Buffer.from(text), secrets))).toEqual([]);
  expect(filesWith(at("exports"), secrets)).toEqual({});

  const holders = filesWith(n1.dataDir, secrets);
  expect(holders["ceph/big/keyring"]).toEqual(["client.blixard2"]);
  expect(statSync(join(n1.dataDir, "ceph/big/keyring")).mode & 0o077).toBe(0);
  const others = Object.entries(holders).filter(([path]) => !/^(log\/|blixard\.db|ceph\/big\/keyring$)/.test(path));
  // QEMU has the key of its own VM, and no other.
  for (const [path, names] of others) expect(`${path} ${names}`).toMatch(/^vms\/\S*key\S* client\.blixard-[^,]+$/);
});

step("after a recovery, the pool is unconfirmed, and each view says what to do", async () => {
  await give("vm stop db --force --wait");
  await run.stopClusters();
  const recovered = succeeded(await run.cli(["cluster", "recover", "--data-dir", n1.dataDir, "--yes"]));
  expect(recovered.stderr).toContain("blixard pool confirm big");
  await n1.start();
  await until("db is to start", () => give("vm start db"));
  for (const line of ["pool list", "vm status db", "cluster health"])
    expect(await said(line), line).toContain("blixard pool confirm big");
  expect((await cluster.vm("db")).observed).toBe("waiting");
  await incidentsAre({ kind: "pool-unavailable", text: expect.stringMatching(/unconfirmed/) });
  await typeBlockWith("pool confirm");
  await until("db runs", async () => expect((await cluster.vm("db")).observed).toBe("running"));
});

step("nothing of a removed pool stays", async () => {
  await typeBlockWith("pool remove");
  expect((await give("pool list --filter name=big")).pools).toEqual([]);
  expect(await ceph.admin("rbd", "namespace", "ls", "vms")).toBe("");
  expect(await ceph.admin("ceph", "auth", "ls")).not.toMatch(/^client\.blixard-/m);
  await eventually(() => readdirSync(join(n1.dataDir, "ceph")).length === 0, waitMs, "the key is deleted");
});
