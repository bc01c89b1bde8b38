import { readFileSync } from "node:fs";
import { Validator } from "@seriousme/openapi-schema-validator";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { settingNames, vmSettings } from "../../../../src/core/state-machine/model/vms/vm-settings.ts";
import { type Schema, readSchema } from "../../../../src/transport/generate-schema.ts";
import { protoPath } from "../../../../src/transport/wire.ts";
import { openApiOf } from "../../../../src/web/api/openapi.ts";
import { apiOf } from "../../../../src/web/api/operations.ts";
import { readComments } from "../../../../src/web/api/proto-comments.ts";
import { withheldCalls, withheldValues } from "../../../../src/web/api/withheld.ts";
import { textOf } from "../../../manual.ts";
import type { Json } from "../../../system/support/program.ts";

const schema = readSchema();
const api = apiOf(schema);
const comments = readComments(readFileSync(protoPath, "utf8"));
const document: Json = openApiOf(api, comments);
const titles = api.operations.map(({ title }) => title);
const calls = schema.services.flatMap(({ name, methods }) =>
  methods.map((it) => ({ ...it, title: `${name}.${it.name}` })),
);

test("a public validator accepts the document, and refuses a broken one", async () => {
  expect(await new Validator().validate(structuredClone(document))).toEqual({ valid: true });
  const broken = structuredClone(document);
  delete broken.components.schemas.VmView;
  expect(await new Validator().validate(broken)).toMatchObject({ valid: false });
});

test("every call of users is offered or withheld, and no call of nodes is", () => {
  const ofUsers = calls.filter(({ may }) => may.some((role) => ["viewer", "operator", "admin"].includes(role)));
  expect([...titles, ...Object.keys(withheldCalls), "Kv.Session", "Vm.WriteChunks"].sort()).toEqual(
    ofUsers.map(({ title }) => title).sort(),
  );
  expect(Object.keys(document.paths)).toHaveLength(titles.length);
});

test("the manual names what is withheld", () => {
  const page = textOf("docs/reference/http.md");
  const paths = [...api.withheld.keys()].map((path) => path.replace("/api/v1/", ""));
  const fields = Object.keys(withheldValues).map((name) => name.split(".")[1]);
  expect([...paths, ...fields].filter((name) => !page.includes(`\`${name}\``))).toEqual([]);
});

test("a field that looks like a program or a path on a worker has a rule, or is known to be harmless", () => {
  const harmless = [
    "HealthCheck.argv", // runs in the guest; the daemon refuses it for VMs of other drivers
    "HealthCheck.path", // of a URL
    "TraceRequest.file", // a name among the traces
    "RestoreBackupRequest.file", // a name in the target of a schedule
    "ForgetBackupsRequest.files", // names in the catalogue of the cluster; no file is touched
    ...["Begin", "Continue", "End"].map((verb) => `${verb}ValidationRequest.run`), // an id
  ];
  const suspects: string[] = [];
  const reached = new Set(api.operations.map(({ request }) => request));
  for (const message of reached)
    for (const { name, typeName } of api.mapping.fieldsOf(message)) {
      if (withheldValues[`${message}.${name}`] !== undefined) continue;
      if (typeName !== "") reached.add(typeName);
      if (typeName === "Program" || /^(run|argv|env|cwd|command|script|hook|path|file|directory)s?$/.test(name))
        suspects.push(`${message}.${name}`);
    }
  expect(suspects).toContain("HealthCheck.argv");
  expect(suspects.filter((name) => !harmless.includes(name))).toEqual([]);
  for (const name of Object.keys(withheldValues))
    expect(api.mapping.fieldsOf(name.split(".")[0]!).map((field) => field.name)).toContain(name.split(".")[1]);
});

test("a GET changes nothing, and a change with a request id takes an Idempotency-Key", () => {
  for (const { verb, call, path, title, request } of api.operations) {
    if (verb === "GET") expect(call.kind, title).toBe("read");
    const names = document.paths[path][verb.toLowerCase()].parameters.map(({ name }: Json) => name);
    const hasId = schema.messages
      .find(({ name }) => name === request)
      ?.fields.some((it) => it.typeName === "RequestId");
    expect(names.includes("Idempotency-Key"), title).toBe(hasId && call.kind !== "read");
  }
});

test("every list has pages", () => {
  const lists = api.operations.filter(({ title }) => /\.(List|Reservations)/.test(title));
  expect(lists.filter(({ paging }) => paging === null).map(({ title }) => title)).toEqual([]);
  expect(
    Object.fromEntries(lists.map(({ title, paging }) => [title, `${paging?.items}.${paging?.key}`])),
  ).toMatchObject({
    "Vm.List": "vms.name",
    "Kv.List": "items.key",
    "Worker.List": "workers.name",
    "Vm.ListVolumes": "volumes.vm",
    "Cluster.ListBackups": "backups.key",
    "Cluster.ListNotifyTargets": "targets.name",
  });
});

test("every setting of VMs is in the document", () => {
  const { properties } = document.components.schemas.VmCreateRequest;
  expect(settingNames.flatMap((name) => vmSettings[name].fields).filter((field) => !(field in properties))).toEqual([]);
});

test("a new field of the proto appears by itself, with its comment", () => {
  const field = {
    name: "colour",
    number: 999,
    type: 9,
    typeName: "",
    repeated: false,
    optional: false,
    oneof: undefined,
  };
  const messages = schema.messages.map((it) =>
    it.name === "VmCreateRequest" ? { ...it, fields: [...it.fields, field] } : it,
  );
  const later = apiOf({ ...schema, messages } satisfies Schema);
  const proto = "message VmCreateRequest {\n  // Of the case.\n  string colour = 999;  // empty: grey\n}";
  const { components }: Json = openApiOf(later, readComments(proto));
  expect(components.schemas.VmCreateRequest.properties.colour).toEqual({
    type: "string",
    description: "Of the case. empty: grey",
  });
  expect(later.mapping.fromJson("VmCreateRequest", { colour: "red" })).toEqual({ colour: "red" });
});

test("each comment belongs to its declaration", async () => {
  expect(document.paths["/api/v1/vm/rename"].post.description).toBe(
    "Gives a stopped VM another name.\n\nNeeds the role operator.",
  );
  const text = fc.stringMatching(/^([a-z=;{}/]([a-z 0-9=;{}/]*[a-z])?)?$/);
  const property = fc.property(fc.array(fc.tuple(text, text)), (pairs) => {
    const lines = pairs.flatMap(([above, beside], at) => [
      ...(above ? [`  // ${above}`] : []),
      `  repeated string field_${at}x = ${at + 1};${beside ? `  // ${beside}` : ""}`,
    ]);
    const wanted = pairs.map((pair, at) => [`M.field${at}x`, pair.join(" ").trim()] as const).filter(([, it]) => it);
    expect(readComments(["// far above", "", "message M {", ...lines, "}"].join("\n"))).toEqual(new Map(wanted));
  });
  await fc.assert(property, { seed: 4 });
});

// The method is derived from the proto, so a new field could change it.
test("each GET of 0.6.0 is still one", () => {
  const former = `cluster/node-status cluster/node-settings cluster/cluster-status cluster/events cluster/history
    cluster/list-users cluster/list-notify-targets cluster/list-projects cluster/list-networks
    cluster/network-status cluster/get-web cluster/contacts cluster/get-failover
    cluster/plan-maintenance cluster/get-maintenance cluster/get-shutdown cluster/get-validation
    cluster/list-backup-files cluster/list-restores cluster/list-backups cluster/read-schedule-key
    kv/get kv/list kv/watch vm/list vm/get vm/logs vm/inspect vm/usage vm/list-volumes
    vm/list-snapshots vm/plan-migrate service/list service/get service/logs task/list task/get
    task/logs worker/list worker/plan-drain worker/plan-failover worker/plan-balance worker/list-pools
    worker/reservations worker/usage image/list image/fetch`;
  const present = api.operations.filter(({ verb }) => verb === "GET").map(({ path }) => path);
  expect(former.split(/\s+/).filter((path) => !present.includes(`/api/v1/${path}`))).toEqual([]);
});
