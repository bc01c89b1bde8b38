/** Only parses the variables. `outbound.test.ts` has proxies. */

import { expect, test } from "vitest";
import { parseUrl } from "../../../../src/client/values/url.ts";
import { checkTarget } from "../../../../src/monitoring/notify/target-settings.ts";
import { proxyFor } from "../../../../src/base/os/proxy-choice.ts";
import { proxyAuthorization } from "../../../../src/base/os/proxy-variables.ts";

const target = new URL("https://images.example/a");

function read(value: string): readonly string[] {
  const proxy = new URL(proxyFor(target, { HTTPS_PROXY: value }) ?? "");
  return [
    proxy.origin,
    Buffer.from(proxyAuthorization(proxy)?.slice("Basic ".length) ?? "", "base64").toString("latin1"),
  ];
}

test.for([
  ["http://anna:12#4@proxy:3128", "anna:12#4"],
  ["http://anna:#@proxy:3128/", "anna:#"],
  ["http://CORP\\anna:secret@proxy:3128", "CORP\\anna:secret"],
  ["CORP\\anna:secret@proxy:3128", "CORP\\anna:secret"],
  ["http://anna@corp.example:1/2?3@4:5@proxy:3128", "anna@corp.example:1/2?3@4:5"],
  ["http://CORP%5Canna:a%23b%E4@proxy:3128", "CORP\\anna:a#b\u00e4"],
  ["http://anna:100%@proxy:3128", "anna:100%"],
  ["HTTP://token@PROXY:3128", "token:"],
  [" http://proxy:3128/proxy.pac\r", ""],
] as const)("%j names the proxy, and the login %j", ([value, login]) => {
  expect(read(value)).toEqual(["http://proxy:3128", login]);
});

test("an address of IPv6, and a proxy with TLS", () => {
  expect(read("https://a:#@[2001:db8::1]:3128")).toEqual(["https://[2001:db8::1]:3128", "a:#"]);
});

test("no login changes the host, or is changed itself", () => {
  let seed = 1;
  const signs = "aZ9#\\/?@:;&=+$,[]{}<>|^`~'\"! .-_";
  const sign = (): string => signs[(seed = (seed * 48_271) % 2_147_483_647) % signs.length]!;
  for (let round = 0; round < 2_000; round++) {
    const login = `${sign()}${sign()}a:${Array.from({ length: 1 + (round % 9) }, sign).join("")}`;
    expect(read(`http://${login}@proxy:3128`)).toEqual(["http://proxy:3128", login]);
  }
});

test.for([
  "http:/proxy:3128",
  "http//proxy:3128",
  "http:/anna:hunter2@proxy",
  "http:\\\\proxy:3128",
  '"http://proxy:3128"',
  '"http://anna:hunter2@proxy:3128"',
  "http://anna:hunter2",
  "http://anna:12#hunter2",
  "http://proxy:99999",
  "socks5://anna:hunter2@proxy",
])("%s is refused without its password", (value) => {
  expect(() => read(value)).toThrow(/^HTTPS_PROXY is not the URL of an HTTP proxy$/);
});

test.for([
  ["10.1.2.3", "10.0.0.0/8", true],
  ["11.1.2.3", "10.0.0.0/8, 10.0.0.0/99, fd00::/8", false],
  ["10.1.2.3", "10.1.2.3", true],
  ["10.1.2.3", "2.3", false],
  ["10.1.2.3:8080", "10.1.2.3:8080", true],
  ["10.1.2.3", "10.1.2.3:443", true],
  ["10.1.2.3", "10.1.2.3:80", false],
  ["eu.images.example", ".images.example:443", true],
  ["eu.images.example:8443", "images.example:443", false],
  ["[fd00::1]", "[fd00::1]:443", true],
  ["[fd00::443]", "fd00::443", true],
  ["[fd00::1]", "fd00::/8", true],
  ["[fd00::1]", "[fd00:0::1]", true],
  ["images.example.", "Images.Example", true],
  ["eu.images.example", "*.images.example.", true],
  ["images.example", "10.0.0.0/8", false],
] as const)("%s with NO_PROXY=%s is reached directly: %s", ([host, exempt, isDirect]) => {
  const proxy = proxyFor(new URL(`https://${host}/`), { HTTPS_PROXY: "http://proxy", NO_PROXY: exempt });
  expect(proxy === undefined).toBe(isDirect);
});

test.for(["https://anna:12#4@host.example/a", "https://CORP\\anna:hunter2@host.example/a"])(
  "the webhook or download %s is refused, because its user would be taken for the host",
  (url) => {
    expect(() => checkTarget({ webhook: url, everyMs: 1 })).toThrow("contains # or \\");
    expect(() => parseUrl(url)).toThrow(/^a URL with a user name or password/);
    checkTarget({ webhook: "https://host.example/a\\b@c?to=a@b#c@d", everyMs: 1 });
  },
);
