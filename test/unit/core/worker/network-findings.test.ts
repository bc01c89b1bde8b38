import { expect, test } from "vitest";

import type { PeerProbe } from "../../../../src/core/state-machine/model/networks/network-plan.ts";
import { pathFindings } from "../../../../src/core/worker/network-findings.ts";

const good = { hasArp: true, largestBytes: 1380, hasTcp: true, pathMtu: 0 };
const onlyArp = { largestBytes: 0, hasTcp: false };
const nothing = { ...onlyArp, hasArp: false };

/** Null: the worker has not answered. */
function found(ofFirst: Partial<PeerProbe>, ofSecond: Partial<PeerProbe> | null, host = "192.0.2.2"): string[] {
  const workers = [
    { node: "a", name: "n1", host: "192.0.2.1", probes: [{ ...good, node: "b", ...ofFirst }] },
    { node: "b", name: "n2", host, probes: ofSecond === null ? [] : [{ ...good, node: "a", ...ofSecond }] },
  ];
  return pathFindings(workers, { port: 7100, isEncrypted: false }).map(
    ({ kind, node, peer }) => `${kind} ${node} ${peer}`,
  );
}

test("the probes of both workers name the cause, and its direction", () => {
  expect(found({}, {})).toEqual([]);
  expect(found({ hasArp: false }, {})).toEqual([]);
  expect(found(onlyArp, nothing)).toEqual(["blocked n1 n2"]);
  expect(found(nothing, nothing)).toEqual(["blocked n2 n1", "blocked n1 n2"]);
  expect(found(onlyArp, onlyArp)).toEqual(["checksums n1 n2"]);
  expect(found({}, { hasTcp: false })).toEqual(["checksums n1 n2"]);
  expect(found({ pathMtu: 1350 }, { largestBytes: 1350 })).toEqual(["reduced-mtu n1 n2", "small-mtu n2 n1"]);
  expect(found(nothing, nothing, "2001:db8::2")).toEqual(["families n1 n2"]);
});

test("of the way to a worker that does not answer, only a small MTU is reported", () => {
  expect(found(nothing, null)).toEqual([]);
  expect(found({ largestBytes: 1300 }, null)).toEqual(["small-mtu n1 n2"]);
});
