/** Images by URL and by a name of the catalogue, from a server on loopback. */

import { execFileSync, spawn } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { skipWithout } from "../../optional-programs.ts";
import { bootDisk } from "../support/boot-disk.ts";
import { steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { ImageServer, startProxy } from "../support/image-server.ts";
import { blixard, expectRefusal, type Outcome, programFile, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
let node: TestNode;
let server: ImageServer;
let home: string;

const sha256 = (content: Buffer): string => createHash("sha256").update(content).digest("hex");
const newDisk = (): Buffer => Buffer.concat([bootDisk("login: ", 512), randomBytes(1024 * 1024 - 512)]);
const environment = () => ({ ...server.environment, HOME: home, XDG_CACHE_HOME: join(home, "cache") });

function cli(line: string, variables: Readonly<Record<string, string>> = {}): Promise<Outcome> {
  return blixard(line.split(" "), { environment: { ...environment(), BLIXARD_ADDR: node.address, ...variables } });
}

/** Users other than root find the socket of the daemon in `~/.cache`. */
function useNewHome(): void {
  home = mkdtempSync(join(run.directory, "home-"));
  symlinkSync(join(homedir(), ".cache"), join(home, ".cache"));
}

function downloads(): readonly string[] {
  const directory = join(home, "cache/blixard/downloads");
  return existsSync(directory) ? readdirSync(directory).map((name) => join(directory, name, "image")) : [];
}

async function expectImage(name: string, disk: Buffer): Promise<void> {
  expect((await node.json(["image", "inspect", name])).manifest.disk.sha256).toBe(sha256(disk));
  expect(downloads()).toEqual([]);
}

beforeAll(async () => {
  const cluster = await run.cluster(1, steadyVms);
  await cluster.work();
  node = cluster.nodes[0]!;
  server = await ImageServer.start(join(run.directory, "server"));
});

beforeEach(() => {
  useNewHome();
  server.requests.length = 0;
});

afterAll(() => server.close());

test("a URL is downloaded through redirects and a broken connection, checked, unpacked and named", async () => {
  const disk = newDisk();
  const packed = gzipSync(disk);
  const url = await server.publish("/a/Shop_1.2.raw.gz", packed);
  server.serve("/mirror/file", packed);
  server.redirect("/a/Shop_1.2.raw.gz", "/between");
  server.redirect("/between", server.url("/mirror/file"));
  server.breaks.push({ afterBytes: 400_000 });
  const { stdout, stderr } = succeeded(await cli(`image import ${url}`));
  expect(stdout).toMatch(/^image shop-1-2 imported/);
  expect(stderr).toContain("downloading Shop_1.2.raw.gz: [####################] 100 % of ");
  const [first, resumed, ...others] = server.requests.filter((line) => line.startsWith("/mirror/"));
  expect([first, resumed, others]).toEqual(["/mirror/file", expect.stringMatching(/ bytes=[1-9]\d+-$/), []]);
  await expectImage("shop-1-2", disk);
});

test("the next command resumes the download of one that was killed", async () => {
  const disk = newDisk();
  const url = await server.publish("/b/killed.img", disk);
  server.breaks.push({ afterBytes: 300_000, stall: true });
  const env = { ...environment(), BLIXARD_ADDR: node.address };
  const child = spawn(process.execPath, [programFile, "image", "import", url], { env, stdio: "ignore" });
  const hasPart = (path: string): boolean => existsSync(path) && statSync(path).size === 300_000;
  await eventually(() => downloads().some(hasPart), 60_000, "the first part is stored");
  child.kill("SIGKILL");
  await once(child, "exit");
  succeeded(await cli(`image import ${url}`));
  expect(server.requests.filter((line) => /killed\.img( |$)/.test(line))).toEqual([
    "/b/killed.img",
    "/b/killed.img bytes=300000-",
  ]);
  await expectImage("killed", disk);
});

test("a download with a wrong checksum or without one is not imported", async () => {
  const disk = newDisk();
  const other = newDisk();
  const url = await server.publish("/c/wrong.img", disk);
  server.serve("/c/wrong.img", other);
  expectRefusal(await cli(`image import ${url}`), 1, "IMAGE_DAMAGED", /wrong.img is not the published file/);
  const bare = server.serve("/d/bare.img", disk);
  expectRefusal(await cli(`image import ${bare}`), 3, "NOT_FOUND", /no checksum is published.*--no-checksum/s);
  expect(server.requests).not.toContain("/d/bare.img");
  expectRefusal(await cli(`image import ${bare} --sha256 ${sha256(other)}`), 1, "IMAGE_DAMAGED");
  const page = server.serve("/d/page.img", "<html>");
  expectRefusal(await cli(`image import ${page} --no-checksum`), 2, "INVALID_ARGUMENT", /page.img is not a disk/);
  expect((await node.json(["image", "list", "--filter", "name=wrong,bare,page"])).images).toEqual([]);
  expect(downloads()).toEqual([]);

  server.serve("/d/bare.img.sha256", `${sha256(disk)}\n`);
  succeeded(await cli(`image import ${bare}`));
  await expectImage("bare", disk);
});

test("a complete download is kept if the import is refused", async () => {
  const disk = newDisk();
  succeeded(await cli(`image import ${await server.publish("/e/twice.img", newDisk())}`));
  const url = await server.publish("/e/twice.img", disk);
  expectRefusal(await cli(`image import ${url}`), 6, "ALREADY_EXISTS");
  succeeded(await cli(`image import ${url} --new-version`));
  expect(server.requests.filter((line) => /twice\.img( |$)/.test(line))).toHaveLength(2);
  await expectImage("twice", disk);
});

test("HTTPS checks the certificate, uses HTTPS_PROXY, and takes no checksum from plain HTTP", async (context) => {
  skipWithout(context, "openssl");
  const secure = await ImageServer.start(join(run.directory, "secure"), { tls: true });
  const proxy = await startProxy(secure);
  context.onTestFinished(() => [secure, proxy].forEach((one) => one.close()));
  const disk = newDisk();
  const url = await secure.publish("/tls.img", disk);
  expectRefusal(await cli(`image import ${url}`), 1, "FAILED", /certificate.*NODE_EXTRA_CA_CERTS/s);

  const variables = { ...secure.environment, HTTPS_PROXY: `http://me:secret@127.0.0.1:${proxy.port}` };
  succeeded(await cli(`image import ${url}`, variables));
  expect(proxy.tunnels).toEqual(secure.requests.map(() => `127.0.0.1:${secure.port} me:secret`));
  await expectImage("tls", disk);

  const tunnels = proxy.tunnels.length;
  const direct = { ...variables, NO_PROXY: "127.0.0.1" };
  secure.redirect("/tls.img", await server.publish("/f/tls.img", disk));
  succeeded(await cli(`image import ${url} --name mirrored`, direct));
  secure.redirect("/SHA512SUMS", server.url("/f/SHA512SUMS"));
  expectRefusal(await cli(`image import ${url}`, direct), 1, "FAILED", /SHA512SUMS, which is not encrypted/);
  expect(proxy.tunnels).toHaveLength(tunnels);
});

test("a row of the catalogue is listed, imported and removed by its name", async () => {
  const disk = newDisk();
  await server.addRow("tiny:1.0", disk, { memory: "160", disk: "8", user: "tim" });
  expect(succeeded(await cli("image list --catalogue")).stdout).toMatch(/^tiny:1.0 +160 MiB +8 MiB +tim +127.0.0.1:/m);
  expectRefusal(await cli("image import tiny:2"), 3, "NOT_FOUND", /no image tiny:2\n.*It has .*tiny:1.0/);
  expect(succeeded(await cli("image import tiny:1.0")).stderr).toContain("vm create NAME --image tiny:1.0");
  await expectImage("tiny:1.0", disk);
  expect(await node.json(["image", "inspect", "tiny-1-0"])).toMatchObject({ manifest: { memoryMib: 160 } });
  expect(await node.json(["image", "remove", "tiny:1.0"])).toMatchObject({ name: "tiny-1-0", changed: true });
});

const settingsOf = async (name: string) => {
  const { memoryMib, diskMib, image, sshKeys } = await node.json(["vm", "status", name]);
  return { memoryMib, diskMib, image, sshKeys };
};

test("`vm create` downloads the image once, and gives the VM the sizes of the row and an SSH key", async (context) => {
  skipWithout(context, "ssh-keygen");
  if (missingForQemu() !== null) context.skip(missingForQemu()!);
  await server.addRow("box:13", newDisk(), { memory: "160", disk: "8" });
  succeeded(await cli("vm plan box --image box:13"));
  expect(server.requests).toEqual([]);

  const { stderr } = succeeded(await cli("vm create box --image box:13 --wait"));
  expect(stderr).toContain(`you had no SSH key, so ${home}/.ssh/id_ed25519 was created`);
  const sshKeys = [readFileSync(join(home, ".ssh/id_ed25519.pub"), "utf8").trim()];
  expect(await settingsOf("box")).toEqual({ memoryMib: 160, diskMib: 8, image: "box-13", sshKeys });

  const other = join(home, "other");
  execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", other]);
  succeeded(await cli(`vm create own --image box:13 --no-start --memory 200 --disk 4 --ssh-key ${other}.pub`));
  const given = [readFileSync(`${other}.pub`, "utf8").trim()];
  expect(await settingsOf("own")).toEqual({ memoryMib: 200, diskMib: 4, image: "box-13", sshKeys: given });

  // A colleague with another home directory finds no difference, and gets no key pair for it.
  useNewHome();
  const file = join(home, "cluster.yaml");
  for (const text of ["vms:\n  box:\n    image: box:13\n", succeeded(await cli("export")).stdout]) {
    writeFileSync(file, text);
    expect(succeeded(await cli(`apply ${file}`)).stdout).toMatch(/^the cluster is as the file says/);
  }
  expect(existsSync(join(home, ".ssh"))).toBe(false);
  expect(server.requests).toEqual(["/box/13/SHA512SUMS", "/box/13/box-13.img"]);
});

test("`apply` downloads an image for a new VM, but not in a dry run", async (context) => {
  if (missingForQemu() !== null) context.skip(missingForQemu()!);
  // The disk of the row is smaller than the image.
  await server.addRow("big:1", Buffer.concat([newDisk(), newDisk()]), { memory: "160", disk: "1" });
  const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl me";
  mkdirSync(join(home, ".ssh"));
  writeFileSync(join(home, ".ssh/id_ed25519"), "");
  writeFileSync(join(home, ".ssh/id_ed25519.pub"), `${key}\n`);
  const file = join(home, "cluster.yaml");
  writeFileSync(file, "vms:\n  one: {image: 'big:1', start: no}\n  two: {image: 'big:1', start: no}\n");
  const dry = succeeded(await cli(`apply ${file} --dry-run`));
  expect(dry.stdout + dry.stderr).toContain("VM one needs the image big-1");
  expect(server.requests).toEqual([]);
  succeeded(await cli(`apply ${file}`));
  expect(await settingsOf("two")).toEqual({ memoryMib: 160, diskMib: 2, image: "big-1", sshKeys: [key] });
  expect(server.requests).toHaveLength(2);
  expect(succeeded(await cli(`apply ${file}`)).stdout).toMatch(/^the cluster is as the file says/);
});
