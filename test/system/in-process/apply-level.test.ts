/** `apply` and `export --all` in a cluster whose images cannot record their download yet. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { startDaemon } from "../../../src/node/daemon.ts";
import { blixard } from "../../unit/cli/captured.ts";
import { skipWithout } from "../../optional-programs.ts";
import { bootDisk } from "../boot-disk.ts";
import { ImageServer } from "../image-server.ts";

test("at level 5, a URL is imported and a project applied, but a file with images is refused", async (context) => {
  skipWithout(context, "qemu-system-x86_64", "qemu-img");
  const root = mkdtempSync(join(tmpdir(), "blixard-apply-"));
  vi.stubEnv("XDG_CACHE_HOME", join(root, "cache"));
  const server = await ImageServer.start(join(root, "server"));
  const settings = { name: "n1", listen: "127.0.0.1:0", dataDir: join(root, "n1"), newestLevel: 5 };
  const daemon = await startDaemon({ ...settings, logLevel: "error" });
  context.onTestFinished(async () => {
    vi.unstubAllEnvs();
    server.close();
    await daemon.stop();
    rmSync(root, { recursive: true });
  });
  const cli = (...words: readonly string[]) => blixard(...words, "--addr", daemon.address, "--timeout", "5m");
  const apply = (content: object) => {
    writeFileSync(join(root, "cluster.yaml"), JSON.stringify(content));
    return cli("apply", join(root, "cluster.yaml"), "--yes");
  };
  await cli("cluster", "init");
  const url = await server.publish("/base.raw", bootDisk("login: "));
  expect(await cli("image", "import", url)).toMatchObject({ exit: 0 });
  const refused = await apply({ projects: { early: {} }, images: { base: { url, sha256: "0".repeat(64) } } });
  expect(refused.stderr).toMatch(/image base: the cluster is at level 5; from level 6 on[^]*WRONG_STATE/);
  expect(await apply({ projects: { shop: { vms: 3 } } })).toMatchObject({ exit: 0 });
  const { stdout, stderr } = await cli("export", "--all", "--json");
  const { projects, images } = JSON.parse(stdout);
  expect([projects, images]).toEqual([{ shop: { vms: 3 } }, {}]);
  expect(stderr).toContain("the cluster knows no URL for these images: base");
});
