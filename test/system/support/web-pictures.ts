/** `npm run pictures`: makes the two pictures of the manual, from a real cluster of which a node is killed. */

import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { hurryChecks, launchBrowser, startWebCommand, Tab } from "./browser.ts";
import { Cluster } from "./cluster.ts";
import { endProcessesIn } from "./own-processes.ts";

const vms = {
  n1: {
    db: ["4GiB", "--disk", "64", "--failover", "lease"],
    wiki: ["2GiB", "--disk", "64", "--failover", "lease"],
    mail: ["2GiB"],
  },
  n2: { cache: ["3GiB"], web: ["2GiB"] },
  n3: { git: ["4GiB"], metrics: ["3GiB"] },
};

const directory = realpathSync(mkdtempSync(join(tmpdir(), "blixard-pictures-")));
const browser = await launchBrowser();
try {
  const cluster = new Cluster(directory);
  const n1 = await cluster.make("n1");
  const n2 = await cluster.make("n2");
  const n3 = await cluster.make("n3");
  const flags = ["--heartbeat", "300ms", "--election-timeout", "3s"];
  for (const node of cluster.nodes) node.launchOptions = { flags: node === n3 ? [...flags, "--verify"] : flags };
  await Promise.all(cluster.nodes.map((node) => node.start()));
  await n2.json(["cluster", "init"]);
  for (const node of [n1, n3]) await cluster.join(node, n2);
  await cluster.work("--cpus", "8", "--memory", "16GiB");
  for (const [node, ofNode] of Object.entries(vms))
    for (const [name, more] of Object.entries(ofNode))
      await n2.json(["vm", "create", name, "--driver", "process", "--node", node, "--wait", "--memory", ...more]);

  hurryChecks(directory);
  const { url } = await startWebCommand(directory, ["--addr", n2.address]);
  const tab = await Tab.open(browser, url, { width: 1120, colorScheme: "light" });
  const save = async (name: string, height: number): Promise<void> => {
    await tab.page.setViewportSize({ width: 1120, height });
    await tab.page.screenshot({ path: join(import.meta.dirname, `../../../docs/pictures/web-${name}.png`) });
  };
  await tab.sees("All 7 VMs run", "h1");
  await tab.sees("Verified", ".top");
  await n1.kill9();
  await tab.sees("mail runs on n2", ".timeline li");
  await tab.sees("2 of 7 VMs wait for n1", "h1");
  await tab.sees(/(Start without disk.*){2}/);
  await save("overview", 684);

  await n1.start();
  await tab.page.setViewportSize({ width: 1120, height: 880 });
  await tab.page.goto(new URL("/timeline?about=mail", url).href);
  await tab.sees("n1 may run VMs again");
  await tab.sees("mail never ran on two nodes at once", "h1");
  await tab.page.getByRole("option", { name: /has not heard/ }).click();
  await tab.sees("Why it may do that", "#step");
  await save("timeline", 900);
} finally {
  await browser.close();
  await endProcessesIn(directory);
  rmSync(directory, { recursive: true, force: true });
}
process.exit(0);
