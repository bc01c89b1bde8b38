/** Names the invariant behind a condition of `Images.tla`. */

import type { TraceLine } from "../../../trace/event.ts";
import type { BrokenInvariant } from "../verdict.ts";

/** The keys are the names of the conditions in the specification's operator `Broken`. */
const ofEntries: Readonly<Record<string, readonly [law: string, does: string]>> = {
  life: [
    "ImageHasEntry",
    "breaks the order of an image: it is a draft, is used, is dropped, and is gone, each by its own command",
  ],
  doubt: ["OneWriter", "uses an image of a recovered cluster without the writers in its metadata"],
  fence: ["OneWriter", "stops counting a writer that Ceph has not blocked, and that has not closed the image"],
  admission: ["OneWriter", "admits a process that has started before all other writers were fenced"],
  replacement: ["NoMixtureStarts", "uses an image whose replacement is open, or misstates whether it is"],
};

/** `conjunct` is the false conjunct of the branch that got furthest. */
export function brokenImageInvariant(line: TraceLine, conjunct: string): BrokenInvariant | undefined {
  if (line.event === "Apply") {
    const entry = `an entry up to ${line.index}`;
    if (conjunct.includes("ImagesAgree"))
      return { law: "VmsAgree", facts: `${line.node} and another node differ in what ${entry} does in Ceph` };
    const [invariant, does] = ofEntries[/"(\w+)" \\notin outcome\.broken/.exec(conjunct)?.[1] ?? ""] ?? [];
    const changes = (line.imageChanges ?? []).map(({ op, image, state }) => `\`${op}\` leaves ${image} as ${state}`);
    const which = invariant === "ImageHasEntry" ? ` (${changes.join("; ")})` : "";
    return invariant === undefined ? undefined : { law: invariant, facts: `${entry} ${does}${which}` };
  }
  if (!("vm" in line)) return undefined;
  const { node } = line;
  const image = `the image of \`${line.vm}\``;
  if (conjunct.includes("GuestIsAdmitted"))
    return { law: "OneWriter", facts: `${node} lets a guest write ${image} without a committed address` };
  if (/IsNoMixture|UsesImage/.test(conjunct))
    return { law: "NoMixtureStarts", facts: `${node} starts a guest from ${image}, whose replacement is open` };
  if (!("image" in line)) return undefined;
  if (conjunct.includes("PoolIsConfirmed"))
    return { law: "UnconfirmedPoolRests", facts: `${node} acts on ${image}, and no entry has confirmed its pool` };
  if (conjunct.includes("IsOutOfDoubt"))
    return { law: "OneWriter", facts: `${node} opens ${image} before the log has the writers in its metadata` };
  if (conjunct.includes("AddressIsCommitted"))
    return { law: "OneWriter", facts: `${node} lets a process write ${image} without a committed address` };
  if (conjunct.includes("HasClosedImage"))
    return { law: "OneWriter", facts: `${node} says that a guest has closed ${image}, although it runs or was killed` };
  if (conjunct.includes("MayFence"))
    return { law: "OwnerIsNotFenced", facts: `${node} blocks a writer of ${image}, and no entry gives it that right` };
  if (/EntryAllows|HasRow/.test(conjunct))
    return { law: "ImageHasEntry", facts: `${node} acts on ${image}, and no entry allows that` };
  return undefined;
}
