import { expect, test } from "vitest";
import { fieldsOf, missingFields } from "../../upgrade/json-fields.ts";

const former = fieldsOf([
  {
    vms: [
      { name: "a", pid: 1, exit: null },
      { name: "b", pid: null, exit: { code: 1 } },
    ],
  },
]);

test("the items of a list share their fields, and names from a cluster do not count as fields", () => {
  expect(former[".vms[].pid"]).toEqual(["null", "number"]);
  expect(Object.keys(fieldsOf([{ "127.0.0.1:7000": 1, "/key": 1 }]))).toEqual(["", ".*"]);
});

test("a missing field and another type are differences, a new field and null are not", () => {
  const compare = (value: unknown) => missingFields(former, fieldsOf([value]));
  expect(compare({ vms: [{ name: "a", pid: 1, exit: null, pool: "x" }] })).toEqual([]);
  expect(compare({ vms: [{ name: "a", pid: "1", exit: {} }] })).toEqual([
    ".vms[].exit.code is missing",
    ".vms[].pid was number and is string",
  ]);
  expect(compare({ vms: [] })).toContain(".vms[].name is missing");
});
