/** The log of a daemon, for programs and for people (row O5). */

import { expect, test } from "vitest";
import { type Log, type LogFormat, makeLog } from "../../../../src/daemon/host/log.ts";

/** Returns the lines that `work` writes, without their times. */
function linesOf(format: LogFormat, work: (log: Log) => void): readonly string[] {
  const lines: string[] = [];
  work(makeLog("n1", "info", (line) => void lines.push(line), format));
  return lines.map((line) => line.replace(/\d{4}-[\d-]+T[\d:.]+Z/, "TIME"));
}

const work = (log: Log): void => {
  log.info("listening", { address: "127.0.0.1:7100", pid: 7 });
  log.for("failover", "meta").warn("no worker has room", { vm: "web", reason: "it needs 4 GiB\nand more" });
  log.debug("is not written");
};

test("lines for the journal of systemd begin with their priority, and have no time", () => {
  const lines: string[] = [];
  for (const format of ["json", "text"] as const) {
    const log = makeLog("n1", "debug", (line) => void lines.push(line), format, true);
    for (const level of ["debug", "info", "warn", "error"] as const) log[level]("said");
  }
  expect(lines.slice(0, 2)).toEqual([
    '<7>{"level":"debug","node":"n1","component":"node","message":"said"}\n',
    '<6>{"level":"info","node":"n1","component":"node","message":"said"}\n',
  ]);
  expect(lines.slice(4)).toEqual([
    "<7>debug n1 node: said\n",
    "<6>info n1 node: said\n",
    "<4>warn n1 node: said\n",
    "<3>error n1 node: said\n",
  ]);
});

test("JSON lines have node, component and group", () => {
  expect(linesOf("json", work)).toEqual([
    '{"time":"TIME","level":"info","node":"n1","component":"node","address":"127.0.0.1:7100","pid":7,"message":"listening"}\n',
    '{"time":"TIME","level":"warn","node":"n1","component":"failover","group":"meta","vm":"web","reason":"it needs 4 GiB\\nand more","message":"no worker has room"}\n',
  ]);
});

test("lines of text contain the same, and each event is one line", () => {
  expect(linesOf("text", work)).toEqual([
    "TIME info n1 node: listening address=127.0.0.1:7100 pid=7\n",
    'TIME warn n1 failover: no worker has room group=meta vm=web reason="it needs 4 GiB\\nand more"\n',
  ]);
});
