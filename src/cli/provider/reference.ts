/** The reference of the provider, docs/reference/provider.md. */

import { type Attribute, type ValueType, withAttributeNames } from "./attributes.ts";
import { providerAttributes } from "./cluster-link.ts";
import { dataSources } from "./data-sources.ts";
import type { Described } from "./resource.ts";
import { resources } from "./resources.ts";

const head = `# The provider for OpenTofu and Terraform

<!-- \`npm run commands\` writes this page from src/cli/provider. -->

[The how-to](../how-to/opentofu.md) shows its use. An attribute accepts what the flag of the same name accepts. Values
that mean the same, such as \`2048\` and \`"2GiB"\`, do not count as a change. Sizes are in MiB, or have a unit.
Durations have a unit, as in \`"30s"\`. The first attribute of a resource is its id for an import.`;

export function providerReference(): string {
  const sections = [
    section("Provider", { description: "The cluster to manage.", attributes: providerAttributes }),
    ...Object.entries(resources).map(([type, resource]) => section(`Resource ${type}`, resource)),
    ...Object.entries(dataSources).map(([type, source]) =>
      section(`Data source ${type}`, source, type === "blixard_vm"),
    ),
  ];
  return `${[head, ...sections].join("\n\n")}\n`;
}

/** `isShort`: the resource of the same name describes the results. */
function section(title: string, { description, attributes }: Described, isShort = false): string {
  const shown = attributes.filter(({ use }) => !isShort || use !== "computed");
  const rows = shown.map((attribute) => {
    const text = withAttributeNames(describe(attribute), attributes).replaceAll("|", "\\|");
    return `| \`${attribute.name}\` | ${typeText(attribute.type)} | ${traitsOf(attribute)} | ${text} |`;
  });
  const lines = description.match(/\S.{0,118}(?=\s|$)/g) ?? [];
  return [`## ${title}`, "", ...lines, "", "| attribute | type | use | meaning |", "|---|---|---|---|", ...rows].join(
    "\n",
  );
}

function describe({ description, flag }: Attribute): string {
  const { options, helpValue = "", default: usual } = flag?.definition ?? {};
  const form = options?.join("|") ?? (/^(?:N(?:\|none)?|[A-Z]*)$/.test(helpValue) ? "" : helpValue);
  const hasDefault = usual !== undefined && !Array.isArray(usual) && !description.includes("[default");
  return [description, form && `Form: \`${form}\`.`, hasDefault && `[default: ${String(usual)}]`]
    .filter(Boolean)
    .join(" ");
}

function typeText(type: ValueType): string {
  if (typeof type === "string") return type;
  return type[0] === "list" ? `list of ${typeText(type[1])}s` : "object";
}

function traitsOf({ use, isSecret, replaces, isKept }: Attribute): string {
  const traits = [
    isSecret && "sensitive",
    replaces && "a change replaces",
    use === "optional" && isKept && "stays if removed",
  ];
  return [use === "computed" ? "read-only" : use, ...traits].filter(Boolean).join(", ");
}
