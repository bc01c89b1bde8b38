/** The set-up of `npm start` and `npm test` is never silent for long (row O1). */

import { expect, onTestFinished, test, vi } from "vitest";
import { runQuietly, step } from "../../../bin/build/build.js";

test("a step shows that it goes on while its program runs", async () => {
  let printed = "";
  const write = vi.spyOn(process.stderr, "write").mockImplementation((text) => Boolean((printed += text)));
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "performance"] });
  onTestFinished(() => {
    write.mockRestore();
    vi.useRealTimers();
  });
  const compiling = step("compile", () => runQuietly("echo", ["done"]));
  vi.advanceTimersByTime(31_000);
  expect(await compiling).toBe("done");
  vi.advanceTimersByTime(60_000);
  expect(printed.replace(/ +/g, " ")).toBe("compile 15.0 s so far\ncompile 30.0 s so far\ncompile 31.0 s\n");
});
