import * as fc from "fast-check";
import { expect, test } from "vitest";
import { UserError } from "../../../../src/base/errors.ts";
import { type Field, readSchema } from "../../../../src/transport/generate-schema.ts";
import { dependentFields, isBytes, isGiven, isMessage, scalarOf } from "../../../../src/web/api/json-mapping.ts";
import { type Paging, pageOf } from "../../../../src/web/api/list-pages.ts";
import { apiOf } from "../../../../src/web/api/operations.ts";
import { readRequest, requestIdOf } from "../../../../src/web/api/request-reading.ts";
import { withheldValues } from "../../../../src/web/api/withheld.ts";

const { mapping, operations } = apiOf(readSchema());
const operationOf = (title: string) => operations.find((operation) => operation.title === title)!;

function read(title: string, query: string, body: unknown = {}) {
  const bytes = Buffer.isBuffer(body) ? body : Buffer.from(JSON.stringify(body));
  return readRequest(mapping, operationOf(title), new URLSearchParams(query), bytes);
}

function refusal(work: () => unknown): string {
  try {
    work();
  } catch (error) {
    if (error instanceof UserError) return `${error.code}: ${error.message}. ${error.place.next}`;
    throw error;
  }
  return "accepted";
}

function valueOf(field: Field): fc.Arbitrary<unknown> {
  if (isMessage(field)) return jsonOf(field.typeName);
  if (isBytes(field)) return fc.uint8Array().map((bytes) => Buffer.from(bytes).toString("base64"));
  const { type, maximum } = scalarOf(field).schema;
  if (type === "string") return fc.string({ unit: "grapheme", maxLength: 5 });
  return type === "boolean" ? fc.boolean() : fc.integer({ min: 0, max: Number(maximum ?? 1e6) });
}

/** Valid JSON of a message, without the fields that have rules. */
function jsonOf(message: string): fc.Arbitrary<object> {
  const fields = mapping.fieldsOf(message).filter(({ name }) => withheldValues[`${message}.${name}`] === undefined);
  const isWhole = (json: Record<string, unknown>): boolean =>
    fields.every(({ name }) => {
      // A random text may be the name of a field, and a message cannot both hide a field and have it.
      if (Array.isArray(json["hidden"]) && json["hidden"].includes(name)) return false;
      const { needs } = dependentFields[`${message}.${name}`] ?? {};
      return needs === undefined || isGiven(json[needs]);
    });
  const entryOf = (field: Field) =>
    (field.repeated ? fc.array(valueOf(field), { maxLength: 2 }) : valueOf(field)).map((it) => [field.name, it]);
  const choices = fields.filter(({ oneof }) => oneof !== undefined).map(entryOf);
  const entries = fields.filter(({ oneof }) => oneof === undefined).map(entryOf);
  return fc
    .tuple(...entries, ...(choices.length > 0 ? [fc.oneof(...choices)] : []))
    .map(Object.fromEntries)
    .filter(isWhole);
}

test("every field of every request and answer comes through the wire unchanged", async () => {
  for (const { call, request, response } of operations) {
    const { requestSerialize, requestDeserialize, responseSerialize, responseDeserialize } = call.method;
    for (const [message, write, parse] of [
      [request, requestSerialize, requestDeserialize],
      [response, responseSerialize, responseDeserialize],
    ] as const) {
      const property = fc.property(jsonOf(message), (json) => {
        const bytes = write(mapping.fromJson(message, json) as never);
        expect(mapping.toJson(message, parse(bytes)), message).toMatchObject(json);
      });
      await fc.assert(property, { seed: 1, numRuns: 3 });
    }
  }
});

test("any JSON in any field is refused clearly, or can be encoded", async () => {
  const fields = operations.flatMap((operation) =>
    mapping.fieldsOf(operation.request).map(({ name }) => ({ operation, name })),
  );
  const property = fc.property(fc.constantFrom(...fields), fc.jsonValue(), ({ operation, name }, value) => {
    const { requestSerialize, requestDeserialize } = operation.call.method;
    const send = () =>
      requestDeserialize(requestSerialize(mapping.fromJson(operation.request, { [name]: value }) as never));
    expect(refusal(send)).toMatch(/^(accepted|INVALID_ARGUMENT|FORBIDDEN)/);
  });
  await fc.assert(property, { seed: 2, numRuns: 2_000 });
});

test.each([
  [{ memoryMb: 1 }, 'there is no field "memoryMb". Did you mean memoryMib?'],
  [{ cloudInit: { sshKey: [] } }, "Did you mean cloudInit.sshKeys?"],
  [{ request: { client: "mine" } }, 'there is no field "request"'],
  [JSON.parse('{"__proto__": {}}'), 'there is no field "__proto__"'],
  ...["1", -1, 1.5, 2 ** 32].map((cpus) => [{ cpus }, "cpus must be a whole number from 0 to 4294967295"]),
  [{ labels: "a=b" }, "labels must be a list"],
  [{ publish: [{ port: 1 }, null] }, "publish[1] must be an object"],
  [{ name: "\ud800" }, "name must be a text in Unicode"],
  [[], "the request must be an object"],
  [Buffer.from('{"name": "secret'), "the body is not valid JSON in UTF-8."],
  [Buffer.from([0x22, 0xff, 0x22]), "the body is not valid JSON in UTF-8."],
] as [unknown, string][])("a wrong body is refused: %j", (body, text) => {
  const refused = refusal(() => read("Vm.Create", "", body));
  expect(refused).toMatch(/^INVALID_ARGUMENT/);
  expect(refused).toContain(text);
});

test("bytes must be base64, and a choice has one part", () => {
  expect(refusal(() => read("Vm.Type", "", { data: "not base64!" }))).toContain("data must be a text in base64");
  const both = { operations: [{ put: {}, delete: {} }] };
  expect(refusal(() => read("Kv.Batch", "", both))).toContain("operations[0] has more than one operation");
});

test.each([
  ["Vm.Create", { driver: "process" }],
  ["Vm.Create", { driver: "runner" }],
  ["Vm.Create", { driver: "qemu", run: {} }],
  ["Vm.Create", { driver: "qemu", folders: [{ name: "root", path: "/" }] }],
  ["Vm.Create", { driver: "qemu", devices: ["0000:01:00.0"] }],
  ["Vm.Set", { settings: ["share"], values: { folders: [{ name: "root", path: "/" }] } }],
  ["Vm.Set", { isService: true }],
  ["Cluster.StartMaintenance", { run: "true" }],
  ["Cluster.AddUser", { role: "admin" }],
  ["Cluster.SetUserRole", { role: "admin" }],
])("%s is refused with %j", (title, body) => {
  expect(refusal(() => read(title, "", body))).toMatch(/^FORBIDDEN: the HTTP API refuses this value of/);
});

test("the settings of an answer can be sent back, although they have all fields", () => {
  const { requestDeserialize } = operationOf("Vm.Create").call.method;
  const settings = mapping.toJson("VmCreateRequest", requestDeserialize(Buffer.alloc(0)));
  expect(settings).toMatchObject({ folders: [], devices: [] });
  expect(refusal(() => read("Vm.Create", "", { ...settings, run: null }))).toBe("accepted");
});

test("a query has the fields of the request", () => {
  expect(read("Cluster.Events", "since=7&follow=true&kinds=vm&kinds=user&by=17").request).toEqual({
    since: 7,
    follow: true,
    kinds: ["vm", "user"],
    by: "17",
  });
  expect(read("Vm.List", "consistent=true&maxAgeMs=5&limit=2")).toMatchObject({
    request: { read: { consistent: true, maxAgeMs: 5 }, after: "", typed: true },
    page: { after: "", limit: 2 },
  });
  for (const query of ["limit=0", "limit=1001", "limit=x", "limit=", "consistent=yes", "after=a&after=b", "nam=web"])
    expect(
      refusal(() => read("Vm.List", query)),
      query,
    ).toMatch(/^INVALID_ARGUMENT/);
  expect(refusal(() => read("Vm.Delete", "name=web"))).toContain("takes its fields from the body");
});

test("an Idempotency-Key is the request id of a call that has one", () => {
  const idOf = (title: string, key?: string) => requestIdOf(operationOf(title), key);
  expect([idOf("Vm.Create", "a-1"), idOf("Vm.Create", '"a-1"'), idOf("Vm.Create")]).toEqual(["a-1", "a-1", undefined]);
  for (const key of ["", "a b", "a, b", "-a", "a".repeat(51)])
    expect(refusal(() => idOf("Vm.Create", key))).toMatch(/^INVALID_ARGUMENT/);
  expect(refusal(() => idOf("Cluster.RemoveMember", "a"))).toContain("has no request id");
});

test("the pages of a list have each item once, whatever the daemon answers at a time", async () => {
  const keys = fc.array(fc.constantFrom(..."abcdefgh"), { maxLength: 20 });
  const sizes = fc.integer({ min: 1, max: 6 });
  const property = fc.property(keys, sizes, sizes, fc.boolean(), (names, limit, partKeys, isInParts) => {
    const paging: Paging = { items: "items", key: "name", isInParts };
    const items = names.map((name, at) => ({ name, at }));
    const sorted = items.toSorted((one, other) => one.name.localeCompare(other.name));
    const daemon = (after: string) => {
      const rest = sorted.filter(({ name }) => name > after);
      const sent = [...new Set(rest.map(({ name }) => name))].slice(0, partKeys);
      const part = rest.filter(({ name }) => sent.includes(name));
      return isInParts ? { items: part, truncated: part.length < rest.length } : { items };
    };
    const seen: unknown[] = [];
    for (let after: unknown = ""; typeof after === "string";) {
      const page = pageOf(paging, daemon(after), { after, limit });
      const got = page["items"] as typeof items;
      expect(new Set(got.slice(limit - 1).map(({ name }) => name)).size).toBeLessThanOrEqual(1);
      seen.push(...got);
      after = page["next"];
    }
    expect(seen).toEqual(sorted);
  });
  await fc.assert(property, { seed: 3, numRuns: 500 });
});

test.each([
  ["Vm.Set", { values: { memoryMib: 256 } }, { settings: ["memory"] }, "values has no effect without settings"],
  ["Vm.Set", { values: { cpus: 2 }, settings: [] }, { settings: ["cpus"] }, "values has no effect without settings"],
  ["Vm.Set", { restartLimit: 3 }, { restart: "always" }, "restartLimit has no effect without restart"],
  ["Vm.Set", { restartBackoffMs: 50 }, { restart: "always" }, "restartBackoffMs has no effect without restart"],
  ["Vm.Set", { disk: "logs" }, { diskMib: 8 }, "disk has no effect without diskMib"],
  [
    "Cluster.SetProject",
    { limits: [{ resource: "vms", limit: 3 }] },
    { limits: [{ resource: "vms", limit: 3, isLimited: true }] },
    "limits[0].limit has no effect without limits[0].isLimited",
  ],
])("%s refuses %j, which the daemon would ignore", (title, body, rest, message) => {
  expect(refusal(() => read(title, "", { name: "a", ...body }))).toContain(`INVALID_ARGUMENT: ${message}`);
  expect(refusal(() => read(title, "", { name: "a", ...body, ...rest }))).toBe("accepted");
});

test("a client that sends zeros for all other fields is not refused", () => {
  const zeros = { values: null, settings: [], restart: "", restartLimit: 0, disk: "", diskMib: 0 };
  expect(refusal(() => read("Vm.Set", "", { name: "a", cpus: 2, ...zeros }))).toBe("accepted");
});
