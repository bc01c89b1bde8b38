import { expect, test } from "vitest";
import { bearerOf, cookieOf, foreignRequest, sourceOf } from "../../../src/web/server/console-guard.ts";
import { seed } from "../../seeds.ts";

test("only a named proxy is believed, and only in what it has appended", () => {
  const proxies = ["192.0.2.9", "2001:db8::9"];
  const source = (peer: string, forwarded: string) => sourceOf(peer, { "x-forwarded-for": forwarded }, proxies);
  expect(source("::ffff:192.0.2.1", "198.51.100.1")).toBe("192.0.2.1");
  expect(source("::ffff:192.0.2.9", "203.0.113.1, 198.51.100.1")).toBe("198.51.100.1");
  expect(source("2001:db8:0::9", "203.0.113.1, 198.51.100.1, 192.0.2.9")).toBe("198.51.100.1");
  for (const wrong of ["", "unknown", "198.51.100.1, "]) expect(source("192.0.2.9", wrong)).toBe("192.0.2.9");
});

test("the origin must be the host of the request, or a further address", () => {
  const refusal = (origin: string) => foreignRequest({ host: "n1:8443", origin }, undefined, ["https://vms.example"]);
  expect(["https://n1:8443", "https://vms.example"].map(refusal)).toEqual([null, null]);
  for (const other of ["https://n1", "https://vms.example:444", "https://vms.example.org"])
    expect(refusal(other)).not.toBeNull();
});

test(`cookies and tokens are found among others, and are never more than a secret (seed ${seed})`, () => {
  let state = seed || 1;
  const below = (count: number): number => (state = (state * 48_271) % (2 ** 31 - 1)) % count;
  const pieces = ["__Host-blixard", "-device", "=", ";", " ", "Bearer", "a".repeat(20), "ü", '"', ","];
  const noise = (): string => Array.from({ length: below(8) }, () => pieces[below(pieces.length)]).join("");
  const secret = "s".repeat(32);
  for (let round = 0; round < 2_000; round++) {
    const text = noise();
    for (const found of [
      cookieOf({ headers: { cookie: text } }, "login"),
      bearerOf({ headers: { authorization: text } }),
    ])
      expect(found, text).toMatch(/^([\w.-]{20,200})?$/);
    const cookie = `x${text.replaceAll(";", "")}; __Host-blixard=${secret}; ${noise()}`;
    expect(cookieOf({ headers: { cookie } }, "login"), cookie).toBe(secret);
  }
});
