/** Warnings about notifications that cannot be delivered. */

import type { NotifyTargetView } from "../../transport/messages.generated.ts";

export function failureWarnings(targets: readonly NotifyTargetView[]): readonly string[] {
  return targets.flatMap(({ name, failure }) =>
    failure === "" ? [] : [`notifications do not reach ${name}: ${failure}; try \`blixard notify test ${name}\``],
  );
}
