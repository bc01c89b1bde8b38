/** The check of the two networks between workers that have data addresses. */

import type { MeasuredLink } from "../../transport/messages.generated.ts";
import { failed, type Finding, passed, warning } from "./results.ts";
import type { ValidationRun, Worker } from "./validation-run.ts";

const measureMs = 60_000;

/** A cluster without data addresses has no such check. */
export async function checkLinks(run: ValidationRun, source: Worker, target: Worker): Promise<void> {
  const { daemon } = run;
  const { group } = await daemon.read((client, options) => client.cluster.clusterStatus({}, options));
  const having = group?.members.filter(({ dataAddress }) => dataAddress !== "").map(({ id }) => id) ?? [];
  if (having.length === 0) return;
  await run.check({ check: "links", nodes: [source.name, target.name] }, async () => {
    const lacking = [source, target].find(({ nodeId }) => !having.includes(nodeId))?.name;
    if (lacking !== undefined)
      return warning(
        `${lacking} has no data address, so its data takes the first network`,
        `Run \`blixard cluster readdress --data-network ${lacking}=ADDRESS\`.`,
      );
    const asked = { nodeId: source.nodeId, measureTo: target.nodeId };
    const { links } = await daemon.read((client, options) => client.cluster.probeNode(asked, options), measureMs);
    return linkFinding(links);
  });
}

function linkFinding([first, data]: readonly MeasuredLink[]): Finding {
  const next = "Check the addresses, the cable, the MTU of the switch, and that the port of the daemon is open.";
  if (first === undefined || data === undefined) return failed("the daemon has not measured both networks", next);
  if (first.failure !== "") return failed(`the first network fails: ${first.failure}`, next);
  if (data.failure !== "") return failed(`the data network fails: ${data.failure}`, next);
  const one = figuresOf(first);
  const other = figuresOf(data);
  const text = ({ mib, ms }: typeof one): string => `${mib} MiB/s with a round trip of ${ms} ms`;
  return passed(`the first network carries ${text(one)}, the data network ${text(other)}`, {
    firstMibPerSecond: one.mib,
    firstRoundTripMs: one.ms,
    dataMibPerSecond: other.mib,
    dataRoundTripMs: other.ms,
  });
}

function figuresOf({ bytesPerSecond, roundTripMs }: MeasuredLink): { readonly mib: number; readonly ms: number } {
  return { mib: Number((bytesPerSecond / 2 ** 20).toPrecision(2)), ms: Number(roundTripMs.toPrecision(2)) };
}
