/** What a user does on the pages of a `WebCluster`, by keyboard only. The tests repeat it in a large cluster. */

import { expect } from "vitest";
import { patienceMs, type Tab } from "./browser.ts";
import { eventually } from "./eventually.ts";
import { call, markup, type WebCluster } from "./web-cluster.ts";

/** Creates a VM, changes it, moves it, empties its worker, and deletes it. */
export async function manageVm({ cluster, n2, web }: WebCluster, tab: Tab, name: string): Promise<void> {
  const { keyboard } = tab.page;
  await keyboard.press("c");
  await tab.fill("Name", name);
  await tab.fill("Memory", "99 GiB");
  await tab.sees(/n3.*has capacity for only.*No worker has capacity/, "dialog");
  await tab.fill("Memory", "2 GiB");
  await tab.reach(tab.page.locator("summary", { hasText: "Other settings" }));
  await keyboard.press("Enter");
  await tab.reach(tab.page.getByLabel("Driver"));
  await keyboard.press("p");
  await tab.sees(/n2 fits best\s*14 GiB left free/, "dialog");
  await tab.sees(`blixard vm create ${name} --memory 2GiB --driver process`, "dialog");
  expect(await tab.overflow()).toBe(0);
  await tab.press("Create and start");
  await tab.sees("running on n2", ".lead");
  await tab.sees("chosen for its free memory");

  await tab.press("Stop");
  await tab.sees("stopped on n2", ".lead");
  await tab.sees(`${name} has ended on n2: it was asked to stop`, ".timeline li");
  await tab.sees("by a local admin", ".timeline li");
  // The last output stays.
  await tab.page.frameLocator("iframe").getByText("blixard-guest: ready").waitFor();
  await tab.press("Start");
  await tab.sees("running on n2", ".lead");
  await tab.press("Change");
  await tab.fill("CPUs", "2");
  await tab.sees("From its next start on: CPUs", "dialog");
  await tab.fill("Labels", `a=${markup.replaceAll(" ", "/")}`);
  await tab.sees(/Labels must be KEY=VALUE.*--label .a=<script>alert\(1\)<\/script>/, "dialog");
  await tab.fill("Labels", "app=shop");
  await tab.fill("Description", markup);
  await tab.press("Change");
  await tab.closed();
  await tab.sees(markup, ".description");
  await tab.sees("1 (2 from its next start on)");
  await tab.press("Restart");
  await expect
    .poll(() => cluster.vm(name, n2), { timeout: patienceMs })
    .toMatchObject({ cpus: 2, labels: ["app=shop"], description: markup, observed: "running" });
  expect(await tab.overflow()).toBe(0);

  await tab.go("Workers");
  await tab.press("Drain n2…");
  await tab.press("Drain");
  await tab.closed();
  await tab.sees(/^n2.*drained/, "tr");
  await tab.press("Undrain n2");
  await tab.sees(/^n2.*healthy/, "tr");
  expect(await tab.overflow()).toBe(0);
  await tab.find(name);
  await tab.sees("running on n3", ".lead");
  await tab.press("Move");
  await tab.sees(`vm migrate ${name} --to n2`, "dialog");
  await tab.reach(tab.page.getByRole("radio", { name: /^n2/ }));
  await keyboard.press("ArrowDown");
  await tab.sees(`vm migrate ${name} --to n1`, "dialog");
  await tab.press("Move");
  await tab.closed();
  await tab.sees("running on n1", ".lead");

  await tab.choose("More", "Delete…");
  expect(await tab.page.getByRole("button", { name: "Delete", exact: true }).isDisabled()).toBe(true);
  await tab.fill(/^Type .* in the cluster [0-9a-f-]{36}$/, name);
  await keyboard.press("Enter");
  await tab.sees(/^VMs$/, "h1");
  await expect
    .poll(async () => (await call(web.url, "Vm.Stop", { name })).error?.code, { timeout: patienceMs })
    .toBe("NOT_FOUND");
}

export async function useGuest({ n2 }: WebCluster, tab: Tab, word: string): Promise<void> {
  const { keyboard } = tab.page;
  const guest = tab.page.frameLocator("iframe");
  const hasFocus = () => guest.locator("textarea:focus, canvas:focus").waitFor({ state: "attached" });
  const hasWritten = (text: string) =>
    eventually(
      async () => (await n2.cli(["vm", "logs", "box"])).stdout.includes(text),
      patienceMs,
      `the guest gets ${text}`,
    );
  await tab.find("box");
  await guest.getByText("<script>alert(3)</script>").waitFor();
  await tab.press("Type");
  await hasFocus();
  // These keys mean something outside of the console.
  await keyboard.type(`\nc/?${word}\n`);
  await guest.getByText(`c/?${word}`).waitFor();
  await keyboard.press("Control+Shift+Escape");
  await tab.page.locator("button:focus").waitFor();
  await tab.press("Ctrl");
  await hasFocus();
  await keyboard.type(`i${word}`);
  await hasWritten(`\t${word}`);
  await keyboard.press("Control+]");
  await tab.page.locator("button:focus").waitFor();
  await tab.press("Paste…");
  await tab.fill("Text", `pasted-${word}`);
  await tab.press("Type it");
  await hasWritten(`pasted-${word}`);
  await keyboard.press("Control+]");
  await tab.page.locator("button:focus").waitFor();

  await tab.press("Show screen");
  await guest.locator("[data-state=connected]").waitFor();
  const hasPicture = (canvas: {
    width: number;
    height: number;
    getContext(kind: string): { getImageData(...box: number[]): { data: Uint8Array } };
  }) =>
    canvas
      .getContext("2d")
      .getImageData(0, 0, canvas.width, canvas.height)
      .data.some((value, at) => at % 4 === 0 && value > 128);
  await eventually(
    () =>
      guest
        .locator("canvas")
        .first()
        .evaluate(hasPicture as never),
    patienceMs,
    "the screen shows the BIOS",
  );
  // A call that is recorded needs a quorum, so a node that is cut off shows no screen to a removed user.
  expect((await n2.cli(["events", "--kind", "access"])).stdout).toContain("vm-vnc");
  await tab.press("Type");
  await hasFocus();
  await keyboard.type(`key${word}`, { delay: 30 });
  await hasWritten(`key${word}`);
  await keyboard.press("Control+]");
  await tab.page.locator("button:focus").waitFor();
}

export async function seeRoom(tab: Tab): Promise<void> {
  await tab.go("Overview");
  await tab.sees(/^n1healthydbmaildb, mail13 GiB/, "tr");
  expect(await tab.page.getByRole("link", { name: "db: 2 GiB" }).getAttribute("style")).toContain("12.5%");
  expect(await tab.overflow()).toBe(0);
}

export async function seeTrouble(tab: Tab): Promise<void> {
  await tab.sees(/^1 of (\d|10,003) VMs waits for n1$/, "h1");
  await tab.sees(/n1 has not answered since \d\d:.*1 of its VMs has moved to n[23]/);
  await tab.sees(/db waits for worker n1, which holds its disk.*Start the daemon on n1/);
  await expect.poll(() => tab.page.title(), { timeout: patienceMs }).toBe("1 VM waits · blixard");
  expect(await tab.page.locator(".room a.wait").allInnerTexts()).toContain("db");
  expect(await tab.overflow()).toBe(0);
  await tab.press("Start without disk…");
  await tab.sees("Type db to confirm", "dialog");
  await tab.page.keyboard.press("Escape");
  await tab.press("What happened", "link");
  await tab.sees("n1 has failed", "[role=option]");
  await tab.go("VMs");
  await tab.sees(/^db\s*waitingwaits for worker n1, which holds its disk/, "tr");
  expect(await tab.overflow()).toBe(0);
  await tab.find("mail");
  await tab.press("All steps, with the verdict", "link");
  await tab.sees("n1 falls silent. mail may still run there", "[role=option]");
}

/** `failures` is how often n1 has failed while it ran mail. */
export async function seeProof(tab: Tab, failures: number): Promise<void> {
  await tab.sees(new RegExp(`(n1 is back.*n1 may run VMs again.*){${failures}}`), ".timeline");
  await tab.sees("mail never ran on two nodes at once", "h1");
  await tab.sees("Every step follows the specification", ".lead");
  await tab.reach(tab.page.locator("[role=option][aria-selected=true]"));
  await tab.page.keyboard.press("Home");
  await tab.sees(/mail is assigned to n1.*stored it before it was decided.*Allowed/, "#step");
  const expiry = (await tab.page.getByRole("option").allInnerTexts()).findLastIndex((text) =>
    text.includes("has not heard n1"),
  );
  for (let row = 0; row < expiry; row++) await tab.page.keyboard.press("j");
  await tab.sees(/may give up n1 after 30 s.*ExpireLease/s, "#step");
  expect(await tab.page.locator(".drawing .runs.maybe").count()).toBe(failures);
  expect(await tab.page.evaluate(`getComputedStyle(document.querySelector(".runs")).fill`)).not.toBe("rgb(0, 0, 0)");
  expect(await tab.overflow()).toBe(0);
  // The selected step has an address.
  await tab.page.reload();
  await tab.sees("has not heard n1", "[aria-selected=true]");
  await tab.press("Every message around this step", "link");
  await tab.sees(/proposes entr.*the lease of n1 ends/, "[role=option]");
  expect(await tab.page.locator(".sent").count()).toBeGreaterThan(1);
}
