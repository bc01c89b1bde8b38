import { expect, test } from "vitest";
import { parseTransferBandwidth } from "../../../../src/client/values/bandwidth.ts";
import { checkedSettings } from "../../../../src/daemon/host/settings.ts";

const mib = 2 ** 20;

test.each([
  [["100", "100MiB", "100MiB/s", "100MB/s", "100 MB/s", "100MBps", "100m"], 100 * mib, "100MiB/s"],
  [["1.5GiB/s", "1.5G"], 1536 * mib, "1536MiB/s"],
  [["800Mbit", "800mbit", "800 Mbit/s", "800Mbps", "800Mb/s", "0.8Gbit"], 100_000_000, "800Mbit/s"],
  [["4.5Mbit"], 562_500, "4.5Mbit/s"],
  [["none", "None"], Infinity, "none"],
])("%j is %d bytes per second, and is shown as %j", (texts, bytesPerSecond, shown) => {
  for (const text of [...texts, shown]) expect(parseTransferBandwidth(text), text).toBe(bytesPerSecond);
  const options = { name: "n1", listen: "127.0.0.1:7100", dataDir: "n1", transferBytesPerSecond: bytesPerSecond };
  expect(checkedSettings(options).find(({ name }) => name === "transfer-bandwidth")?.value).toBe(shown);
});

test.each(["", "fast", "0", "-5", "1Mbit", "500KiB/s", "1.5MiB/s", "1,000Mbit", "100MiB/h", "2TiB/s", "1e9"])(
  "%j is refused, with examples",
  (text) => {
    const refusal = {
      code: "INVALID_ARGUMENT",
      message: expect.stringContaining(`${JSON.stringify(text)} is not a bandwidth`),
      place: { next: expect.stringContaining("100MiB/s or 800Mbit") },
    };
    expect(() => parseTransferBandwidth(text)).toThrow(expect.objectContaining(refusal));
  },
);
