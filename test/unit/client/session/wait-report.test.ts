import { afterEach, expect, test, vi } from "vitest";
import { WaitReport } from "../../../../src/client/session/wait-report.ts";
import { notify } from "../../../../src/cli/terminal/output.ts";
import { FakeClock } from "../fake-clock.ts";

afterEach(() => void vi.restoreAllMocks());

test("at a terminal a wait has one line, which is erased at its end and by other lines", () => {
  let text = "";
  vi.spyOn(process.stderr, "write").mockImplementation((more) => Boolean((text += String(more))));
  const report = new WaitReport(notify, new FakeClock(), true);
  report.show("pending");
  report.show("starting");
  notify("a warning");
  report.show("booting");
  report.end();
  notify("later");
  expect(text.split("\r\u001b[K")).toEqual(["pending", "starting", "a warning\nbooting", "later\n"]);
});

test("in a log each state has one line, and new figures one in 30 s", async () => {
  const lines = [] as string[];
  const clock = new FakeClock();
  const report = new WaitReport((line) => lines.push(line), clock, false);
  for (let seconds = 0; seconds <= 60; seconds += 1) {
    report.show(`sending to n2: ${seconds} % of 1.5 GiB`);
    report.show("no leader");
    await clock.sleep(1_000);
  }
  report.show("sending to n3: 0 % of 1.5 GiB");
  report.end();
  expect(lines).toEqual([
    "sending to n2: 0 % of 1.5 GiB",
    "no leader",
    "sending to n2: 30 % of 1.5 GiB",
    "sending to n2: 60 % of 1.5 GiB",
    "sending to n3: 0 % of 1.5 GiB",
  ]);
});
