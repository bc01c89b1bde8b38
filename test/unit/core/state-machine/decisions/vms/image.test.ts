import { describe, expect, test } from "vitest";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import type { ImageManifest } from "../../../../../../src/core/state-machine/model/vms/image-record.ts";
import { eventsAfter } from "../../../../../../src/core/state-machine/state/events.ts";
import { planVm } from "../../../../../../src/core/state-machine/decisions/placement/plan.ts";
import { usersOfImages } from "../../../../../../src/core/state-machine/decisions/vms/image.ts";
import { getImage, getVm, listImages } from "../../../../../../src/core/state-machine/state/query.ts";
import { create, StateLog, name, spec, worker } from "../../state-log.ts";

const hex = (digit: string): string => digit.repeat(64);
const mib = 1024 * 1024;
const manifest: ImageManifest = { kernel: { sha256: hex("1"), bytes: 10 }, initrd: { sha256: hex("2"), bytes: 20 } };

function add(image = "web", digest = hex("a"), more: { node?: string; manifest?: ImageManifest } = {}): Command {
  return { kind: "image-add", name: name(image), digest, manifest: more.manifest ?? manifest, node: more.node ?? "n1" };
}
const hold = (node: string, held: boolean, digest = hex("a")): Command => ({
  kind: "image-hold",
  name: name("web"),
  digest,
  node,
  held,
});
const remove = (force = false): Command => ({ kind: "image-remove", name: name("web"), force });

const version = (command: Command): Command => ({ ...command, isNewVersion: true }) as Command;

function started(level = 1): StateLog {
  const log = StateLog.started(level);
  log.accept(worker("n1", { drivers: ["process", "qemu", "runner"] }));
  return log;
}
const qemu = { driver: "qemu", image: name("web") } as const;

describe("the catalogue of images", () => {
  test("a name keeps its content, the list of nodes that have it changes, and a repeated command changes nothing", () => {
    const log = started();
    expect(log.accept(add())).toEqual({ digest: hex("a"), changed: true });
    expect(log.accept(add())).toEqual({ digest: hex("a"), changed: false });
    expect(log.accept(add("web", hex("a"), { node: "n0" }))).toMatchObject({ changed: true });
    expect(getImage(log.state, "web")?.holders).toEqual(["n0", "n1"]);
    expect(log.refuse(add("web", hex("b")))).toMatch(/^ALREADY_EXISTS .*sha256:a+$/);
    expect(log.refuse(add("default"))).toMatch(/^ALREADY_EXISTS .*built in/);
    expect(log.accept(hold("n1", false))).toMatchObject({ changed: true });
    expect(log.accept(hold("n1", false))).toMatchObject({ changed: false });
    expect(log.refuse(hold("n1", true, hex("b")))).toMatch(/^CONFLICT/);
    expect(getImage(StateLog.restarted(log).state, "web")).toEqual({
      name: "web",
      digest: hex("a"),
      manifest,
      holders: ["n0"],
      createdIndex: 3,
    });
    log.accept(remove());
    expect(log.refuse(remove())).toMatch(/^NOT_FOUND/);
    expect(log.refuse(hold("n1", true))).toMatch(/^NOT_FOUND/);
    const events = eventsAfter(log.state, 0, 100).events.filter(({ kind }) => kind === "image");
    expect(events.map(({ what, node }) => [what, node])).toEqual([
      ["imported", "n1"],
      ["held", "n0"],
      ["lost", "n1"],
      ["removed", null],
    ]);
  });

  test("from level 6 on, an image keeps the origin of its download, which has no query", () => {
    const from = (url: string, command = add()): Command =>
      ({ ...command, origin: { sha256: hex("c"), url } }) as Command;
    expect(started(5).refuse(from("https://a.example/web"))).toMatch(/origin/);
    const log = started(6);
    log.accept(add());
    expect(log.accept(from("https://a.example/web"))).toMatchObject({ changed: true });
    for (const again of [from("https://a.example/web"), add()])
      expect(log.accept(again)).toMatchObject({ changed: false });
    for (const url of ["https://a.example/web?key=1", "https://anna:x@a.example/web", "file:///web", "https://a/ b"])
      expect(log.refuse(from(url))).toMatch(/^INVALID_ARGUMENT/);
    log.accept(from("https://a.example/newer", version(add("web", hex("b")))));
    expect(listImages(StateLog.restarted(log).state).map(({ origin }) => origin?.url)).toEqual([
      "https://a.example/newer",
      "https://a.example/web",
    ]);
  });

  test("a new version takes over the name, and VMs keep the former one", () => {
    const log = started(4);
    log.accept(add());
    log.accept(create("old", qemu));
    expect(log.accept(version(add("web", hex("b"))))).toEqual({ digest: hex("b"), changed: true });
    log.accept(create("new", qemu));
    log.accept(create("pinned", { ...qemu, imageDigest: hex("a") }));
    const former = `web-${hex("a").slice(0, 12)}`;
    const usersByImage = (): unknown =>
      listImages(log.state).map((image) => [image.name, usersOfImages(log.state).get(image.name) ?? []]);
    expect(usersByImage()).toEqual([
      ["web", ["new"]],
      [former, ["old", "pinned"]],
    ]);
    expect(log.refuse({ kind: "image-remove", name: name(former), force: false })).toMatch(/is used by old, pinned$/);
    // The first version returns.
    log.accept(version(add("web", hex("a"), { node: "n0" })));
    expect(usersByImage()).toEqual([
      ["web", ["old", "pinned"]],
      [`web-${hex("b").slice(0, 12)}`, ["new"]],
    ]);
    expect(getImage(log.state, "web")?.holders).toEqual(["n0", "n1"]);
  });

  test("a VM keeps the image content that the name had when the VM was created", () => {
    const log = started();
    expect(log.refuse(create("a", qemu))).toMatch(/^NOT_FOUND there is no image web/);
    log.accept(add());
    log.accept(create("a", qemu));
    log.accept(create("b", { ...qemu, imageDigest: hex("a") }));
    expect(getVm(log.state, "a")?.spec.imageDigest).toBe(hex("a"));
    expect(log.refuse(create("c", { ...qemu, imageDigest: hex("b") }))).toMatch(/^CONFLICT/);
    expect(log.refuse(create("c", { imageDigest: hex("a") }))).toMatch(/^INVALID_ARGUMENT/);
    expect(log.refuse(create("c", { driver: "qemu", imageDigest: hex("a") }))).toMatch(/^INVALID_ARGUMENT/);
    log.accept(create("d", { driver: "runner", image: name("other") })); // the worker finds its runners itself
    expect(log.refuse(remove())).toBe("WRONG_STATE the image web is used by a, b");
    log.accept(remove(true));
    log.accept(add("web", hex("b")));
    expect(getVm(log.state, "a")?.spec.imageDigest).toBe(hex("a"));
    log.accept(remove()); // no VM was made from this image
  });

  test("the resources that an image needs are reserved, and a request with fewer is refused before placement", () => {
    const log = started();
    log.accept(
      add("web", hex("a"), {
        manifest: { ...manifest, disk: { sha256: hex("3"), bytes: 5 * mib + 1 }, memoryMib: 512 },
      }),
    );
    expect(log.refuse(create("a", qemu))).toMatch(/^INVALID_ARGUMENT .*512 MiB/);
    expect(log.refuse(create("a", { ...qemu, memoryMib: 512, diskMib: 5 }))).toMatch(/^INVALID_ARGUMENT .*6 MiB/);
    expect(planVm(log.state, spec("a", qemu)).refusal).toMatchObject({ code: "INVALID_ARGUMENT" });
    expect(planVm(log.state, spec("a", { ...qemu, memoryMib: 512 }))).toMatchObject({ fits: true });
    expect(planVm(log.state, spec("a", { ...qemu, memoryMib: 512, diskMib: 6 }))).toMatchObject({ fits: true });
    log.accept(create("a", { ...qemu, memoryMib: 512 }));
    log.accept(create("b", { ...qemu, memoryMib: 512, diskMib: 50 }));
    expect(["a", "b"].map((vm) => getVm(log.state, vm)?.spec.diskMib)).toEqual([6, 50]);
  });

  test.each([
    { ...manifest, kernel: { sha256: "A".repeat(64), bytes: 1 } },
    { ...manifest, kernel: { sha256: hex("1"), bytes: 0 } },
    { kernel: manifest.kernel },
    { ...manifest, cmdline: "two  blanks" },
    { ...manifest, cmdline: "new\nline" },
    { ...manifest, ready: "" },
    { ...manifest, other: 1 },
  ])("a command with the manifest %j is refused", (wrong) => {
    expect(started().refuse(add("web", hex("a"), { manifest: wrong as ImageManifest }))).toMatch(
      /^INVALID_ARGUMENT .*manifest/,
    );
  });
});
