/** The operations of the HTTP API. They are derived from the proto, so a new call or field needs nothing here. */

import { present } from "../../base/assert.ts";
import { type AnyCall, allCalls } from "../../client/session/any-call.ts";
import type { Role } from "../../core/state-machine/model/access/role.ts";
import type { Field, Schema, ServiceMethod } from "../../transport/generate-schema.ts";
import { JsonMapping, isBytes, isMessage } from "./json-mapping.ts";
import { type Paging, pagingOf } from "./list-pages.ts";
import { withheldCalls } from "./withheld.ts";

export const apiPrefix = "/api/v1/";

export interface Operation {
  /** As in the proto: `Vm.ListVolumes`. */
  readonly title: string;
  readonly call: AnyCall;
  readonly verb: "GET" | "POST";
  /** `/api/v1/vm/list-volumes` */
  readonly path: string;
  /** The lowest role that may make the call. */
  readonly role: Role;
  /** The names of the messages. */
  readonly request: string;
  readonly response: string;
  readonly paging: Paging | null;
}

export interface Api {
  readonly mapping: JsonMapping;
  readonly operations: readonly Operation[];
  /** Calls of users that are not offered: why, by path. */
  readonly withheld: ReadonlyMap<string, string>;
}

const rolesUpwards: readonly Role[] = ["viewer", "operator", "admin"];

export function apiOf(schema: Schema): Api {
  const mapping = new JsonMapping(schema);
  const calls = new Map(allCalls().map((call) => [call.method.path, call]));
  const operations: Operation[] = [];
  const withheld = new Map<string, string>();
  for (const { name: service, methods } of schema.services) {
    for (const method of methods) {
      const { name, request, response } = method;
      const role = rolesUpwards.find((one) => method.may.includes(one));
      if (role === undefined) continue;
      const title = `${service}.${name}`;
      const path = `${apiPrefix}${kebab(service)}/${kebab(name)}`;
      const why = method.requestStream ? "is a stream in both directions" : withheldCalls[title];
      if (why !== undefined) {
        withheld.set(path, why);
        continue;
      }
      const call = present(calls.get(`/${schema.packageName}.${service}/${name}`), `a connection has ${title}`);
      const verb = isPlainRead(method, role) && readFieldsOf(mapping, request).every(fitsQuery) ? "GET" : "POST";
      const paging = method.responseStream ? null : pagingOf(mapping, request, response);
      operations.push({ title, call, verb, path, role, request, response, paging });
    }
  }
  return { mapping, operations, withheld };
}

const kebab = (name: string): string => name.replace(/(?!^)[A-Z]/g, "-$&").toLowerCase();

function isPlainRead({ name }: ServiceMethod, role: Role): boolean {
  return role === "viewer" || /^(Get|List|Read|Watch|Fetch)/.test(name);
}

/** A read may share its request with changes, but only these expect something. */
export function readFieldsOf(mapping: JsonMapping, request: string): readonly Field[] {
  return mapping.fieldsOf(request).filter((field) => !isMessage(field) || field.typeName !== "Expected");
}

const fitsQuery = (field: Field): boolean => (isMessage(field) ? field.typeName === "Read" : !isBytes(field));
