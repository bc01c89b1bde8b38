/** Logs as programs write them: mappings, constants from lines, parts of records, large ids, and ITF. */

import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { saveMutexFiles } from "../../../../lock-tutorial.ts";
import { blixard } from "../../../cli/captured.ts";
import { type Content, useForeignFiles } from "./foreign-files.ts";

const { directoryWith, moduleOf, checkerOf } = useForeignFiles();

async function mapped(mapping: string, log: Content, ...flags: readonly string[]) {
  const directory = directoryWith({ "map.yaml": mapping, "logs/app.log": log });
  saveMutexFiles(directory);
  const at = (name: string) => join(directory, name);
  const { exit, stdout, stderr } = await blixard(
    "verify",
    "--spec",
    at("Mutex.tla"),
    "--mapping",
    at("map.yaml"),
    at("logs"),
    ...flags,
  );
  return { exit, text: stdout + stderr };
}

const rules = (field: string, thread: string) => `lines:
  - { when: { ${field}: lock taken }, action: Enter, args: [${thread}] }
  - { when: { ${field}: [lock freed, lock lost] }, action: Leave, args: { t: ${thread} } }
`;
const taken = '{"msg":"lock taken","who":"t1"}\n';

describe("a mapping", () => {
  test.each([
    [
      "pino",
      `merge-by: time\nskew: 2\nnode-field: pid\n${rules("msg", '"t{worker.id}"')}`,
      `{"level":30,"time":1799445300101,"pid":71,"hostname":"a","worker":{"id":1},"msg":"lock taken"}
{"level":30,"time":1799445300110,"pid":72,"hostname":"a","worker":{"id":2},"msg":"lock taken"}
{"level":40,"time":1799445300111,"pid":71,"hostname":"a","msg":"slow"}
{"level":30,"time":1799445300111,"pid":71,"hostname":"a","worker":{"id":1},"msg":"lock freed"}
(node:71) Warning: something\n`,
    ],
    [
      "slog",
      `merge-by: time\nnames: { "10.0.0.1:80": t1, "10.0.0.2:80": t2 }\n${rules("msg", "peer.addr")}`,
      `{"time":"2027-01-08T22:00:00.1+01:00","level":"INFO","msg":"lock taken","peer":{"addr":"10.0.0.1:80"}}
{"time":"2027-01-08T22:00:00.15+01:00","level":"INFO","msg":"lock lost","peer":{"addr":"10.0.0.1:80"}}
[GIN] 200 GET /
{"time":"2027-01-08T22:00:00.2+01:00","level":"WARN","msg":"slow"}
{"time":"2027-01-08T22:00:00.25+01:00","level":"INFO","msg":"lock taken","peer.addr":"10.0.0.2:80"}\n`,
    ],
    [
      "structlog",
      "names: { taken: Enter, freed: Leave }\nlines:\n  - { action: { field: op }, args: threads }\n",
      `\ufeffStarting\r\n{"op": "taken", "threads": ["t1"], "event": "lock"}\r\n{"event": "idle"}\r
  {"op": "freed", "threads": ["t1"], "event": "lock"}\r\n{"op": "taken", "threads": ["t3"], "event": "lock"}`,
    ],
  ])("reads the JSON of %s, and counts what it skips", async (_name, mapping, log) => {
    expect(await mapped(mapping, log)).toEqual({
      exit: 0,
      text: expect.stringMatching(/^Accepted: 3 steps[^]*skipped 1 other JSON line and 1 line of text/),
    });
  });

  test.each([
    [8, /TRACE_INVALID.*app\.log:2\n.*not valid JSON/, rules("msg", "who"), `${taken}{"msg":"lock ta\n${taken}`],
    [8, /TRACE_EMPTY[^]*no line matches a rule/, rules("message", "who"), taken],
    [0, /map\.yaml:3: this rule has matched no line/, rules("msg", "who"), taken],
    [2, /app\.log:1: the line has no field whom, which .*map\.yaml:2 names/, rules("msg", "whom"), taken],
    [2, /map\.yaml.*2[^]*no setting actoin[^]*Did you mean action/, "lines:\n  - { actoin: Enter }\n", taken],
    [2, /needs a list of rules/, "", taken],
    [2, /do not go together/, `interval: [a, b]\nvector-clock: c\n${rules("msg", "who")}`, taken],
    [2, /has no field process\.exit\(3\)/, 'lines:\n  - { action: Enter, args: ["{process.exit(3)}"] }\n', taken],
    [2, /has no field constructor\.name/, rules("msg", "constructor.name"), taken],
    [
      0,
      /Accepted: 1 step/,
      "lines:\n  - { action: Enter, args: [{ value: t2 }], state: { inside: [{ value: t2 }] } }\n",
      taken,
    ],
    [
      0,
      /Accepted: 1 step/,
      "lines:\n  - when: { level: 5 }\n",
      '{"level":5,"action":"Enter","args":["t1"]}\n{"level":6}\n',
    ],
  ])("exit code %d: %s", async (exit, text, mapping, log) => {
    expect(await mapped(mapping, log)).toEqual({ exit, text: expect.stringMatching(text) });
  });

  const constant = (name: string) =>
    `constants:\n  ${name}: { when: { msg: up }, field: peers }\n${rules("msg", "who")}`;
  const up = (...peers: readonly string[]) => `${JSON.stringify({ msg: "up", peers })}\n`;

  test.each([
    [0, /from the lines: Threads = \{t1, "x"\}/, "Threads", taken + up("x", "t1") + up("t1", "x")],
    [8, /does not allow Enter\(t1\)/, "Threads", up("t2") + taken],
    [8, /app\.log:3\n.*another value than .*app\.log:1/, "Threads", up("t1") + taken + up("t1", "t2")],
    [8, /no line gives the constant Threads/, "Threads", taken],
    [2, /Thread, which is no constant/, "Thread", up("t1") + taken],
  ])("a constant, exit code %d: %s", async (exit, text, name, log) => {
    expect(await mapped(constant(name), log)).toEqual({ exit, text: expect.stringMatching(text) });
  });
});

describe("values", async () => {
  const check = await checkerOf(
    moduleOf(
      `EXTENDS Naturals, TLC
VARIABLES msgs, owner
Init == msgs = {} /\\ owner = <<>>
Send(id) == msgs' = msgs \\cup {[head |-> [id |-> id, hops |-> 0], proof |-> msgs]} /\\ owner' = (id :> 1) @@ owner
Take(m) == (\\A n \\in msgs : m.head.id <= n.head.id) /\\ msgs' = msgs \\ {m} /\\ UNCHANGED owner
Sum(id) == id + 1 > 0 /\\ UNCHANGED <<msgs, owner>>
Next == (\\E id \\in Nat : Send(id) \\/ Sum(id)) \\/ \\E m \\in msgs : Take(m)`,
      "INIT Init NEXT Next",
    ),
  );
  const [low, high] = ["18446744073709551614", "18446744073709551615"];
  const sent = `{"action":"Send","args":[${high}]}\n{"action":"Send","args":[${low}],"state":{"owner[${low}]":1}}\n`;

  test.each([
    [`"Take","args":{"m.head.id":${low}}`, "accepted"],
    [`"Take","args":{"m.head":{"id":${low},"hops":0}}`, "accepted"],
    [`"Take","args":{"m.head":{"id":${low}}}`, "rejected"],
    [`"Take","args":{"m.head.id":${high}}`, "rejected"],
    [`"Take","args":{"m.head.id":${low},"m.head.hops":1}`, "rejected"],
    [`"Take","args":{"m.tail":1}`, "rejected"],
    [`"Sum","args":[${low}]`, "undecided"],
  ])("after two ids of 64 bits, %s is %s", (rest, kind) => {
    expect(check(`${sent}{"action":${rest}}\n`)).toMatchObject({ kind, steps: kind === "accepted" ? 3 : 2 });
  });

  test("a part cannot be given twice", () => {
    expect(() => check([{ action: "Take", args: { "m.head": {}, "m.head.id": 1 } }])).toThrow(
      "a value that contains it",
    );
  });
});

describe("ITF", () => {
  const spec = moduleOf(
    `EXTENDS Naturals
CONSTANT Clients
VARIABLES bank_owed, last
Init == bank_owed = [c \\in Clients |-> {}] /\\ last = <<0, "none">>
Next == \\E c \\in Clients, n \\in 1..2 : bank_owed' = [bank_owed EXCEPT ![c] = {n}] /\\ last' = <<n, c>>`,
    "INIT Init NEXT Next CONSTANT Clients = {a, b}",
  );
  const number = (n: number) => ({ "#bigint": String(n) });
  const state = (n: number, client = "ModelValue_a") => ({
    "#meta": { index: 0 },
    Clients: { "#set": [client] },
    "bank::owed": { "#map": [[client, { "#set": n === 0 ? [] : [number(n)] }]] },
    last: { "#tup": [n, n === 0 ? "none" : client] },
    "mbt::actionTaken": "step",
  });
  const trace = (states: readonly object[], more = {}) =>
    JSON.stringify(
      { "#meta": {}, params: ["Clients"], vars: ["bank::owed", "last", "mbt::actionTaken"], states, ...more },
      null,
      2,
    );

  test.each([
    [0, /Accepted: 3 steps[^]*Clients = \{a\}/, trace([state(0), state(1), state(2)])],
    [0, /Clients = \{"z"\}/, trace([state(0, "z"), state(1, "z")])],
    [0, /Accepted: 4 steps/, trace([state(0), state(1), state(2)], { loop: 1 })],
    [8, /TRACE_REFUSED.*json:1\n[^]*2 steps before/, trace([state(0), state(1)], { loop: 0 })],
    [8, /TRACE_REFUSED.*json:2\n/, trace([state(0), state(3)])],
    [8, /no initial state of M/, trace([state(1), state(2)])],
    [8, /json:2\n.*has no value for last/, trace([state(0), { ...state(1), last: undefined }])],
    [8, /#unserializable, which cannot be checked/, trace([{ ...state(0), last: { "#unserializable": "Int" } }])],
    [8, /not valid JSON/, trace([state(0)]).slice(0, -9)],
    [8, /TRACE_EMPTY/, trace([], { params: [] })],
  ])("exit code %d: %s", async (exit, text, content) => {
    for (const [name, path] of [
      ["runs/1.itf.json", "runs"],
      ["out.json", "out.json"],
    ] as const) {
      const result = await blixard("verify", "--spec", spec, join(directoryWith({ [name]: content }), path));
      expect([result.exit, result.stdout]).toEqual([exit, expect.stringMatching(text)]);
    }
  });
});
