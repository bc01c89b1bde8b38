import { expect, test } from "vitest";
import {
  lackingCredentials,
  withoutCredentials,
} from "../../../../../src/core/state-machine/state/omitted-credentials.ts";
import { stateFromRows } from "../../../../../src/core/state-machine/state/state.ts";
import { OidcProvider } from "../../../../../src/daemon/services/logins/oidc-provider.ts";

const oidc = { issuer: "http://127.0.0.1:1", clientId: "blixard", groupsClaim: "groups", roles: [] };
const mail = { to: ["ops@example.org"], from: "ops@example.org", server: "smtp://127.0.0.1:1" };

const stored = (table: string, record: object) => withoutCredentials(table, JSON.stringify(record));
const lacking = (table: string, key: string, record: object) =>
  lackingCredentials(stateFromRows([{ table, key, value: stored(table, record) }])).map(({ what }) => what);

test("the client secret of OIDC is left out, listed, and never sent in its stead", async () => {
  const record = { settings: { isOn: true, oidc: { ...oidc, clientSecret: "s3cr3t" } }, settingsIndex: 1 };
  expect(stored("web", record)).not.toContain("s3cr3t");
  expect(lacking("web", "web", record)).toEqual(["the client secret of OIDC"]);
  const { settings } = JSON.parse(stored("web", record));
  await expect(new OidcProvider().check(settings.oidc)).rejects.toThrow("lacks its client secret");
});

test.each([
  ["web", { settings: { isOn: true, oidc }, settingsIndex: 1 }],
  ["target", { settings: { mail, everyMs: 1_000 } }],
  ["target", { settings: { mail: { ...mail, login: { user: "blixard", password: "" } }, everyMs: 1_000 } }],
])("a row of %s without a credential stays as it is, and lacks nothing", (table, record) => {
  expect([JSON.parse(stored(table, record)), lacking(table, "web", record)]).toEqual([record, []]);
});
