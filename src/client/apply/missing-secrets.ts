/** A secret whose variable or file is absent stays as the cluster has it. If the cluster lacks it, `apply` refuses. */

import type { UserError } from "../../base/errors.ts";
import { titleOfItem } from "./planned-change.ts";
import type { WantedItem } from "./cluster-file.ts";
import { refusal } from "./resource.ts";

export function absentSecrets({ secrets }: WantedItem): readonly string[] {
  return [...secrets].filter(([, { content }]) => content === undefined).map(([name]) => name);
}

export function missingSecret(item: WantedItem, name: string): UserError {
  const reference = item.secrets.get(name)?.reference ?? "";
  return refusal(
    item,
    "NOT_FOUND",
    `its secret ${name} is neither in ${reference} nor in the cluster`,
    reference.startsWith("env:")
      ? "Set this variable."
      : "Write the value into this file; its path is relative to the YAML file.",
  );
}

/** Warns that the stored secret was kept; the reference may be a typo. */
export function keptNote(item: WantedItem): readonly string[] {
  const names = absentSecrets(item);
  const references = names.map((name) => item.secrets.get(name)?.reference).join(", ");
  return names.length === 0 ? [] : [`${titleOfItem(item)} keeps its ${names.join(", ")}; not found: ${references}`];
}
