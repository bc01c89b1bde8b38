import { expect, test } from "vitest";
import { isLoopback } from "../../../src/base/loopback-address.ts";

test.each(["127.0.0.1", "127.255.0.9", "::1", "0:0:0:0:0:0:0:1", "::ffff:127.0.0.1"])(
  "%s is a loopback address",
  (host) => expect(isLoopback(host)).toBe(true),
);

test.each(["127.example.org", "128.0.0.1", "0.0.0.0", "::", "fe80::1", "localhost.example.org", ""])(
  "%j may be the address of another machine",
  (host) => expect(isLoopback(host)).toBe(false),
);
