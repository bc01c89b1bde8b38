import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Script } from "node:vm";
import { afterAll, expect, test } from "vitest";
import { objectHistory, readObjectHistory } from "../../../../../src/checker/verify/objects/object-history.ts";
import { operationText } from "../../../../../src/checker/verify/objects/object-operation.ts";
import { blixard } from "../../../cli/captured.ts";

const directory = mkdtempSync(join(tmpdir(), "blixard-objects-"));
const path = join(directory, "history");
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const edn = `{:process 0, :type :invoke, :f :write, :value 1}
{:process 1, :type :invoke, :f :read, :value nil}
{:process 0, :type :ok, :f :write, :value 1}
{:process :nemesis, :type :info, :f :start, :value "é"}
{:process 1, :type :ok, :f :read, :value 1}
`;
const json = `{"process":0,"type":"invoke","f":"write","value":1}
{"process":1,"type":"invoke","f":"read"}
{"process":0,"type":"ok","f":"write","value":1}
{"process":"nemesis","type":"info","f":"start"}
{"process":1,"type":"ok","f":"read","value":1}
`;
const log = `2020-01-01 INFO  jepsen.core - Everything is set up
INFO  jepsen.util - 0\t:invoke\t:write\t1
INFO  jepsen.util - 1\t:invoke\t:read\tnil
INFO  jepsen.util - 0\t:ok\t:write\t1
INFO  jepsen.util - 1\t:ok\t:read\t1
`;
const whole = `{"process":0,"f":"write","value":1,"start":10,"end":12}
{"process":1,"f":"read","start":11,"end":13.5,"result":1}
`;

/** Describes operations by what counts: client, operation with result, and which of them overlap. */
function described(text: string): readonly string[] {
  const { operations } = objectHistory(text);
  const before = (at: number): number => operations.filter(({ returnedAt }) => (returnedAt ?? at) < at).length;
  return operations
    .map((operation) => `${operation.process} ${operationText(operation)} ${before(operation.invokedAt)}`)
    .sort();
}

const expected = ["0 write 1 0", "1 read → 1 0"];

test.each<[string, string]>([
  ["EDN, one operation a line", edn],
  ["EDN in a vector, with a comma after each", `[${edn.trimEnd().replaceAll("\n", ",\n")},]`],
  ["EDN with records", edn.replaceAll(/^\{/gm, "#jepsen.history.Op{")],
  ["EDN within the map of a test", `{:name "a {", :history (${edn}) :nodes ["n1"]}`],
  ["EDN over several lines, with comments", `; a history\n${edn.replaceAll(", ", " ; and\n  ")}`],
  ["JSON, one operation a line", json],
  ["JSON in an array", `[\n${json.trimEnd().replaceAll("\n", ",\n")}\n]`],
  ["JSON over several lines", json.replaceAll(/[,{]/g, "$&\n  ")],
  ["JSON of whole operations", whole],
  ["the log of Jepsen", log],
])("%s", (_name, text) => expect(described(text)).toEqual(expected));

test.each<[string, (text: string) => Buffer]>([
  ["UTF-8 with a byte-order mark", (text) => Buffer.from(`\ufeff${text}`)],
  ["UTF-16 of Windows, with its line ends", (text) => Buffer.from(`\ufeff${text.replaceAll("\n", "\r\n")}`, "utf16le")],
  ["no line end after the last line", (text) => Buffer.from(text.trimEnd())],
])("a file in %s", (_name, encoded) => {
  for (const text of [edn, json, log, whole]) {
    writeFileSync(path, encoded(text));
    expect(readObjectHistory(path).operations).toHaveLength(2);
  }
});

test("results of each kind: failed, unknown, without an end, and a failed comparison", () => {
  const failed = edn.replace(":type :ok, :f :write", ":type :fail, :f :write");
  expect(described(failed)).toEqual(["1 read → 1 0"]);
  const unknown = edn.replace(":type :ok, :f :write, :value 1", ":type :info, :f :write, :value :timed-out");
  expect(described(unknown)).toEqual(["0 write 1 → unknown 0", "1 read → 1 0"]);
  expect(described(edn.split("\n").slice(0, 3).join("\n"))).toEqual(["0 write 1 0", "1 read → unknown 0"]);
  const compared = log.replaceAll(":write\t1", ":cas\t[1 2]").replace("0\t:ok", "0\t:fail");
  expect(described(compared)).toEqual(["0 cas [1 2] → false 0", "1 read → 1 0"]);
});

test("independent keys, and files of several clients that were joined", () => {
  const keyed = edn.replaceAll(/:value (1|nil)/g, ":value [:x $1]");
  expect(objectHistory(keyed).operations.map(({ key, input }) => [key, input])).toEqual([
    [":x", 1],
    [":x", null],
  ]);
  const at = (time: number, line: string | undefined): string => (line ?? "").replace("}", `, :time ${time}}`);
  const lines = edn.split("\n");
  const joined = [at(5, lines[0]), at(7, lines[2]), at(1, lines[1]), at(3, lines[4])].join("\n");
  expect(described(joined)).toEqual(["0 write 1 1", "1 read → 1 0"]);
});

test("integers of any length are different", () => {
  const long = whole
    .replace('"value":1', '"value":9007199254740993')
    .replace('"result":1', '"result":9007199254740992');
  expect(described(long)).toEqual(["0 write 9007199254740993 0", "1 read → 9007199254740992 0"]);
});

test.each<[string, string, string]>([
  [
    "a client that does two things at once",
    edn.replace("1, :type :invoke", "0, :type :invoke"),
    ":2: process 0 invokes",
  ],
  [
    "an end without a beginning",
    edn.replace("0, :type :ok", "7, :type :ok"),
    ":3: process 7 ends write, which it has not",
  ],
  ["an unknown type", edn.replace(":ok", ":done"), ":3: the type is done"],
  [
    "a value that is cut off",
    edn.slice(0, -3).replace("\n{:process 1, :type :ok", "\n\n{:process 1, :type :ok"),
    ":6: the {",
  ],
  [
    "an operation that no model has",
    edn.replaceAll(":read", ":jump"),
    ":1: no model has all of the operations write, jump",
  ],
  ["a line that is no JSON", json.replace('"read"', "read"), ":2: this is not valid JSON"],
  ["a JSON text without an end", json.replace('"ok"', '"ok'), ":3: "],
  ["neither a type nor times", '{"process":0,"f":"read"}', ":1: the operation has neither a type"],
  ["an end before the start", whole.replace("13.5", "3"), ":2: the operation ends before its start"],
  ["one value to compare", edn.replaceAll(":write, :value 1", ":cas, :value 1"), ":1: cas needs two values"],
  ["nothing", "\n; nothing\n", ": the history holds no operation"],
])("%s: the error names the line", (_name, text, message) => {
  writeFileSync(path, text);
  expect(() => readObjectHistory(path)).toThrow(`${path}${message}`);
});

test("the command prints the verdict in each form, and draws a picture", async () => {
  writeFileSync(path, edn);
  expect(await blixard("verify", "--history", path)).toMatchObject({
    exit: 0,
    stdout: expect.stringContaining("Linearizable: 2 operations on 1 object (register)"),
  });
  writeFileSync(path, edn.replace(/1\}\n$/, '"</script><b>"}\n'));
  const page = join(directory, "page.html");
  const violated = await blixard("verify", "--history", path, "--json", "--html", page);
  expect([violated.exit, JSON.parse(violated.stdout)]).toMatchObject([8, { error: { code: "INVARIANT_VIOLATED" } }]);
  const html = readFileSync(page, "utf8");
  expect(html).toContain("Not linearizable");
  expect(html.match(/<\/script>/g)).toHaveLength(2);
  const script = /<script>(.*)<\/script>/s.exec(html)![1]!;
  expect(script).toContain("The end of the order");
  expect(() => new Script(script)).not.toThrow();
  const other = await blixard("verify", "--history", path, "--model", "mutex");
  expect(other).toMatchObject({
    exit: 8,
    stderr: expect.stringContaining(":1: the model mutex has no operation write"),
  });
  expect((await blixard("verify")).exit).toBe(2);
  expect((await blixard("verify", "--history", path, "--format", "junit")).exit).toBe(2);
});
