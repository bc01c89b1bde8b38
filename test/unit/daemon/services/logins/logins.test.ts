import { expect, test } from "vitest";
import { defaultWebSettings } from "../../../../../src/core/state-machine/model/access/web-record.ts";
import { authorityNames } from "../../../../../src/daemon/web/web-keys.ts";
import { GuessLimit } from "../../../../../src/daemon/services/logins/guess-limit.ts";
import { LoginQueue } from "../../../../../src/daemon/services/logins/login-queue.ts";
import { identityOf } from "../../../../../src/daemon/services/logins/oidc-provider.ts";
import {
  deviceToken,
  hashPassword,
  isDeviceToken,
  isPassword,
} from "../../../../../src/daemon/services/logins/passwords.ts";
import { changedSettings } from "../../../../../src/daemon/services/logins/web-service.ts";

const stranger = { source: "2001:db8::1", name: "anna", device: null };

/** Returns how many attempts a guesser gets who tries every 100 ms. */
function attempts(limit: GuessLimit, forMs: number, guesserAt: (at: number) => typeof stranger): number {
  return Array.from({ length: forMs / 100 }, (_, at) => limit.begin(guesserAt(at), at * 100)).filter((ms) => ms === 0)
    .length;
}

test("a guesser gets about one attempt a minute, also with other names or other addresses of its /64", () => {
  const hourMs = 3_600_000;
  expect(attempts(new GuessLimit(), hourMs, () => stranger)).toBe(69);
  expect(attempts(new GuessLimit(), hourMs, (at) => ({ ...stranger, source: `2001:db8::${at.toString(16)}` }))).toBe(
    69,
  );
  expect(attempts(new GuessLimit(), hourMs, (at) => ({ ...stranger, name: `user-${at}` }))).toBe(84);
});

test("the user does not wait for a stranger, at another address or with a known browser", () => {
  const limit = new GuessLimit();
  attempts(limit, 600_000, () => stranger);
  expect(limit.begin(stranger, 600_000)).toBeGreaterThan(0);
  expect(limit.begin({ ...stranger, source: "192.0.2.1" }, 600_000)).toBe(0);
  expect(limit.begin({ ...stranger, device: "mark" }, 600_000)).toBe(0);
});

test("logins that succeed cause no pause, and give a guesser nothing back", () => {
  const limit = new GuessLimit();
  const own = { ...stranger, name: "mallory" };
  const waits = Array.from({ length: 30 }, (_, at) => {
    if (limit.begin(own, 0) === 0) limit.succeed(own);
    return limit.begin({ ...stranger, name: `user-${at}` }, 0);
  });
  expect(waits.filter((ms) => ms === 0)).toHaveLength(20);
});

test("hashes run one at a time, known browsers first, and only so many wait", async () => {
  const queue = new LoginQueue();
  const order = [] as string[];
  let running = 0;
  const work = (name: string) => async () => {
    expect(++running).toBe(1);
    await Promise.resolve(order.push(name));
    running--;
  };
  const others = Array.from({ length: 18 }, () => queue.run(false, work("other")));
  const outcomes = await Promise.allSettled([...others, queue.run(true, work("known"))]);
  expect(outcomes.flatMap((one, at) => (one.status === "rejected" ? [[at, one.reason.code]] : []))).toEqual([
    [17, "OVERLOADED"],
  ]);
  expect(order.indexOf("known")).toBe(1);
});

test("a hash has a salt, fits only its password, and signs the marks of browsers", async () => {
  const one = await hashPassword("schöne Grüße");
  const other = await hashPassword("schöne Grüße");
  expect(one).not.toBe(other);
  expect([await isPassword("schöne Grüße".normalize("NFD"), one), await isPassword("schöne grüße", one)]).toEqual([
    true,
    false,
  ]);
  expect(await isPassword("", undefined)).toBe(false);
  const token = deviceToken(one);
  expect([one, other, undefined].map((hash) => isDeviceToken(token, hash))).toEqual([true, false, false]);
  expect(["", ".", `x${token}`].map((wrong) => isDeviceToken(wrong, one))).toEqual([false, false, false]);
}, 60_000);

const roles = [{ group: "ops", role: "operator" } as const];
const provider = { issuer: "https://id.example", clientId: "c", groupsClaim: "groups", roles };

test("every account of a provider gets a valid name, and a role only from a whole group", () => {
  for (const wish of ["", "山田", "-", "<b>", 7, "a".repeat(500)])
    expect(identityOf(provider, { sub: "s", preferred_username: wish }).names.at(-1)).toMatch(/^user-[0-9a-f]{20}$/);
  const groups = ["ops", ["dev", "ops"], "devops", ["ops "], { ops: true }, null];
  const given = groups.map((one) => identityOf(provider, { sub: "s", groups: one }).role);
  expect(given).toEqual(["operator", "operator", null, null, null, null]);
});

test("the highest role of the groups counts, in the projects of the groups that give it", () => {
  const projectRoles = [
    { group: "shop", role: "operator", projects: ["shop"] },
    { group: "blog", role: "operator", projects: ["blog"] },
    { group: "audit", role: "viewer", projects: ["bank"] },
  ] as const;
  const rightsOf = (...groups: string[]) => {
    const { role, projects } = identityOf({ ...provider, projectRoles }, { sub: "s", groups });
    return [role, projects];
  };
  expect(rightsOf("shop", "blog", "audit")).toEqual(["operator", ["blog", "shop"]]);
  expect(rightsOf("shop", "ops")).toEqual(["operator", undefined]);
  expect(rightsOf("audit")).toEqual(["viewer", ["bank"]]);
});

const unchanged = {
  isOn: null,
  port: null,
  loginSeconds: null,
  urls: null,
  proxies: null,
  files: null,
  oidc: null,
  requiresFactor: null,
};

test("the client secret stays with its issuer, and wrong settings are refused", () => {
  const before = { ...defaultWebSettings, oidc: { ...provider, clientSecret: "secret" } };
  const asked = { ...provider, clientSecret: "", roles: roles.map((role) => ({ ...role, projects: [] })) };
  expect(changedSettings(before, unchanged)).toEqual(before);
  expect(changedSettings(before, { ...unchanged, oidc: asked })).toEqual(before);
  const moved = changedSettings(before, { ...unchanged, oidc: { ...asked, issuer: "https://other.example" } });
  expect(moved.oidc).not.toHaveProperty("clientSecret");
  for (const wrong of [
    ...["http://id.example", "id.example", "https://a:b@id.example"].map((issuer) => ({ oidc: { ...asked, issuer } })),
    { oidc: { ...asked, roles: [{ group: "ops", role: "root", projects: [] }] } },
    ...["https://vms.example/console", "vms.example"].map((url) => ({ urls: { values: [url] } })),
    { proxies: { values: ["proxy"] } },
    { files: { certificate: "a.pem", key: "/a.key" } },
    { loginSeconds: 0 },
  ])
    expect(() => changedSettings(before, { ...unchanged, ...wrong }), JSON.stringify(wrong)).toThrow(
      expect.objectContaining({ code: "INVALID_ARGUMENT" }),
    );
});

test("the authority covers the voters and the further addresses, and forgets nodes that have left", () => {
  const node = (name: string, address: string) => ({ id: name, name, address });
  const n1 = node("n1", "192.0.2.1:7100");
  const n2 = node("n2", "[2001:db8::2]:7100");
  const n3 = node("n3", "N3.example:7100");
  const settings = { ...defaultWebSettings, urls: ["https://vms.example:444"] };
  const all = authorityNames({ voters: [n1, n2], learners: [n3] }, settings, []);
  expect(all).toEqual(["127.0.0.1", "192.0.2.1", "2001:db8::2", "localhost", "n1", "n2", "vms.example"]);
  expect(authorityNames({ voters: [n1], learners: [n2, n3] }, settings, all)).toEqual(all);
  const later = authorityNames({ voters: [n3], learners: [] }, defaultWebSettings, all);
  expect(later).toEqual(["127.0.0.1", "localhost", "n3", "n3.example"]);
});
