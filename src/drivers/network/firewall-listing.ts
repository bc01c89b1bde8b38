/** Reads back from the kernel what is in force for taps (`firewall-scripts.ts`). */

import { type Allow, allowAll, allowNone, copyOfAllow } from "../../core/state-machine/model/networks/firewall.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import { filterHandle, firewallTable, markProgram, type Strays } from "./firewall-scripts.ts";
import { type runTool, ToolError } from "./tools.ts";

export interface FoundFilter {
  /** False if `nft` or `tc` does not work. The other fields then say less than there may be. */
  readonly isKnown: boolean;
  /** The listing of all that its frames pass in nftables; null if they do not get to a chain of its own. */
  readonly listing: string | null;
  /** Whether the table has any part for it. */
  readonly hasParts: boolean;
  /** Whether the tap drops frames without the mark. */
  readonly hasMarkFilter: boolean;
  /** Whether it has that filter with any program, such as the one of an earlier release. */
  readonly hasAnyFilter: boolean;
  /** Whether its set of UDP answers has been full in the last minutes. */
  readonly isFull: boolean;
}

export interface FoundFirewall {
  readonly filters: ReadonlyMap<string, FoundFilter>;
  /** All taps that have a chain, also those of other daemons. */
  readonly tapsInTable: readonly string[];
  readonly hasTable: boolean;
  readonly strays: Strays;
}

const sharedChains = ["prerouting", "postrouting", "pass"];
const tapChain = /^(?:to|from)_([a-z0-9]{1,15})$/;

export async function readFirewall(taps: readonly string[], run: typeof runTool): Promise<FoundFirewall> {
  // The terse listing omits the elements of the large sets, but also those of the maps. `tc` fails for a tap that has
  // just gone, and continues.
  const script = `
    nft --terse list table ${firewallTable} && nft list map ${firewallTable} to_guest &&
      nft list map ${firewallTable} from_guest || nft list tables >/dev/null && tc -V >/dev/null && echo readable
    nft list set ${firewallTable} full 2>/dev/null
    tc -force -batch -
    true`;
  const asked = taps.map((tap) => `filter show dev ${tap} egress\n`).join("");
  const text = await run(["sh", "-c", script], asked).catch(fallBack("", ToolError));
  const chains = new Map(
    [...text.matchAll(/^\tchain (\S+) \{\n(.*?)^\t\}/gms)].map(([, name = "", body]) => [name, body]),
  );
  const isAwake = !/^\tflags dormant/m.test(text);
  const filterOf = (tap: string): FoundFilter => {
    const passed = [...sharedChains, `from_${tap}`, `to_${tap}`].map((name) => chains.get(name));
    const isMapped = ["to", "from"].every((way) => text.includes(`"${tap}" : jump ${way}_${tap}`));
    const isWhole = isAwake && isMapped && passed.every((body) => body !== undefined && /^\t\t(?!type )/m.test(body));
    return {
      isKnown: /^readable$/m.test(text),
      listing: isWhole ? passed.join("") : null,
      hasParts: text.includes(`_${tap} {`),
      hasMarkFilter: new RegExp(`handle ${filterHandle(tap)} direct-action .*'${markProgram}'`).test(text),
      isFull: new RegExp(`"${tap}" (?:timeout|expires) `).test(text),
      hasAnyFilter: text.includes(`handle ${filterHandle(tap)} `),
    };
  };
  return {
    filters: new Map(taps.map((tap) => [tap, filterOf(tap)])),
    tapsInTable: [...new Set([...chains.keys()].flatMap((name) => tapChain.exec(name)?.[1] ?? []))],
    hasTable: text.includes(`table ${firewallTable} {`),
    strays: {
      chains: [...chains.keys()].filter((name) => !sharedChains.includes(name) && !tapChain.test(name)),
      elements: strayElementsIn(text),
    },
  };
}

/** Returns the elements of the two maps that do not lead a tap to its own chain. */
function strayElementsIn(text: string): Strays["elements"] {
  return [...text.matchAll(/map (to|from)_guest \{[^}]*elements = \{([^}]*)\}/g)].flatMap(([, way, elements = ""]) =>
    [...elements.matchAll(/"([^"]+)"[^:]* : ([^,]+)/g)].flatMap(([, key = "", verdict = ""]) =>
      verdict.trim() === `jump ${way}_${key}` ? [] : [{ map: `${way}_guest`, key }],
    ),
  );
}

/** Returns the setting that the kernel enforces; null if the tap drops all frames, because its rules are gone. */
export function allowIn({ listing, hasAnyFilter }: FoundFilter): Allow | null {
  if (listing === null) return hasAnyFilter ? null : [allowAll];
  const rules = [...listing.matchAll(/ goto pass comment "([^"]*)"$/gm)].map(([, rule = ""]) => rule);
  return rules.length === 0 ? [allowNone] : copyOfAllow(rules);
}
