/** An administrator on the machine may make a request in the name of a user. Other clients may not. */

import { expect, test } from "vitest";
import {
  actingFor,
  administrator,
  type Caller,
  readClient,
  writeCaller,
} from "../../../src/transport/access/caller.ts";

const anna: Caller = { kind: "user", name: "anna", role: "admin", number: 17 };
const author = { number: 17, name: "anna" };
const onN1 = { ...administrator, source: "local:n1" } as Caller;

test("an administrator on the machine can name an author, but keeps its own source", () => {
  expect(readClient(onN1, writeCaller(actingFor(author)))).toEqual({ ...onN1, author });
  expect(readClient(onN1, writeCaller({ ...actingFor(author), source: "192.0.2.1" } as Caller))).toBeNull();
  expect(readClient(onN1, writeCaller(anna))).toBeNull();
});

test("a user cannot name another author, and a node passes one on", () => {
  expect(readClient(anna, writeCaller(actingFor({ number: 18, name: "bob" })))).toBeNull();
  const forwarded = { ...onN1, author } as Caller;
  expect(readClient({ kind: "node", id: "n1" }, writeCaller(forwarded))).toEqual(forwarded);
});
