import { setImmediate as turn } from "node:timers/promises";
import { expect, test } from "vitest";
import { PauseReasons } from "../../../../src/core/state-machine/model/vms/pause-reasons.ts";
import { QemuObserver } from "../../../../src/drivers/qemu/qemu-observer.ts";
import { Qmp, type QmpAnswer } from "../../../../src/drivers/qemu/qmp-commands.ts";
import { linkGraphOf } from "../../../../src/drivers/qemu/links/link-graph.ts";

/** The test decides when QEMU answers, which a real one does not allow. */
function observed() {
  const open: ((answer: QmpAnswer) => void)[] = [];
  const reasons = new PauseReasons();
  const qmp = new Qmp(() => new Promise((answer) => open.push(answer)));
  const observer = new QemuObserver({ path: "/nowhere" }, qmp, reasons);
  const reports: string[] = [];
  observer.listen((one) => {
    if (one.event !== "ObserveGuest") return void reports.push(one.event);
    const changes = [...(one.ended ?? []).map((name) => `-${name}`), ...(one.pauses ?? []).map((name) => `+${name}`)];
    reports.push([one.cause, one.status, ...changes].join(" "));
  });
  const answer = async (given: string | QmpAnswer): Promise<void> => {
    open.shift()!(typeof given === "string" ? { kind: "ok", value: { status: given } } : given);
    await turn();
  };
  return { observer, reasons, reports, answer, open };
}

test("a connection and a STOP get QEMU's run state, and other events cost nothing", async () => {
  const { observer, reports, answer, open } = observed();
  await answer("running");
  observer.noteEvent("STOP");
  await answer("io-error");
  observer.noteEvent("RESUME");
  observer.noteEvent("RESET");
  expect([reports, open]).toEqual([["connection running", "STOP io-error", "RESUME running"], []]);
});

test("a RESUME is reported at once, and after the STOP whose answer it has overtaken", async () => {
  const { observer, reports, answer } = observed();
  await answer("running");
  observer.noteEvent("STOP");
  observer.noteEvent("RESUME");
  expect(reports).toEqual(["connection running", "STOP unknown", "RESUME running"]);
  await answer("running");
  expect(reports).toHaveLength(3);
});

test.each<string | QmpAnswer>([{ kind: "ended", text: "gone" }, { kind: "refused", text: "no" }, "No Word"])(
  "the state is unknown after the answer %j",
  async (given) => {
    const { reports, answer } = observed();
    await answer(given);
    expect(reports).toEqual(["connection unknown"]);
  },
);

test("a STOP names the driver's own pause, and the RESUME its end", async () => {
  const { observer, reasons, reports, answer, open } = observed();
  await answer("running");
  reasons.add("user");
  reasons.add("link-work");
  expect(open).toEqual([]);
  observer.noteEvent("STOP");
  await answer("paused");
  reasons.add("lease-end");
  await answer("paused");
  reasons.end("finish-link-work");
  observer.noteEvent("RESUME");
  expect(reports.slice(1)).toEqual(["STOP paused +link-work", "driver paused +lease-end", "RESUME running -link-work"]);
});

test("a pause is not named while a `cont` may be under way, or while QEMU may resume the guest itself", async () => {
  const { observer, reasons, reports, answer } = observed();
  await answer("running");
  reasons.add("link-work");
  observer.noteEvent("STOP");
  reasons.end("finish-link-work");
  reasons.add("link-work");
  await answer("paused");
  observer.noteEvent("RESUME");
  await answer("running");
  observer.noteEvent("STOP");
  await answer("finish-migrate");
  expect(reports.slice(1)).toEqual(["STOP paused", "RESUME running", "STOP finish-migrate"]);
});

const own = { driver: "file", filename: "disk.raw" };
const replica = { driver: "nbd", export: "12-abc" };
const over = (file: object): string => `json:${JSON.stringify({ driver: "raw", file })}`;

test.each([
  ["disk.raw", { files: ["own"], threshold: 1 }],
  [over(own), { files: ["own"], threshold: 1 }],
  [
    over({ driver: "quorum", "vote-threshold": 2, children: [own, replica] }),
    { files: ["own", "replica"], threshold: 2, since: 12 },
  ],
  [over({ driver: "quorum", children: [own, { driver: "null-co" }] }), { files: ["own", "other"], threshold: 0 }],
  ["another.raw", { files: ["other"], threshold: 1 }],
  ["json:{", { files: ["other"], threshold: 1 }],
])("the graph below the node %s", (name, graph) => {
  expect(linkGraphOf(name, "disk.raw")).toEqual(graph);
});
