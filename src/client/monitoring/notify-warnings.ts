/** Warnings about notifications that cannot be delivered. */

import type { NotifyTargetView } from "../../transport/messages.generated.ts";

export function failureWarnings(targets: readonly NotifyTargetView[]): readonly string[] {
  return targets.flatMap(({ name, failure }) =>
    failure === "" ? [] : [`notifications do not reach ${name}: ${failure}; try \`blixard notify test ${name}\``],
  );
}

/** A chat service may accept the wrong format and post nothing, so no failure would show it. */
export function formatWarnings(targets: readonly NotifyTargetView[]): readonly string[] {
  return targets.flatMap(({ name, suggestedFormat: format }) =>
    format === ""
      ? []
      : [`${name} gets the format json, but its address is one of ${format}; add it again with that format`],
  );
}
