import { setImmediate as turn } from "node:timers/promises";
import { expect, test } from "vitest";
import { QemuObserver } from "../../../../src/vm/qemu/qemu-observer.ts";
import { Qmp, type QmpAnswer } from "../../../../src/vm/qemu/qmp-commands.ts";
import { linkGraphOf } from "../../../../src/vm/qemu/replicas/link-graph.ts";

/** The test decides when QEMU answers, which a real one does not allow. */
function observed() {
  const open: ((answer: QmpAnswer) => void)[] = [];
  const observer = new QemuObserver({ path: "/nowhere" }, new Qmp(() => new Promise((answer) => open.push(answer))));
  const reports: string[] = [];
  observer.listen((one) => reports.push(one.event === "ObserveGuest" ? `${one.cause} ${one.status}` : one.event));
  const answer = async (given: string | QmpAnswer): Promise<void> => {
    open.shift()!(typeof given === "string" ? { kind: "ok", value: { status: given } } : given);
    await turn();
  };
  return { observer, reports, answer, open };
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
