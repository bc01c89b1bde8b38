/** Marks arguments and flags whose values are names in the cluster, so that shell completion can offer them. */

const nameKinds = ["vm", "service", "task", "image", "network", "pool", "schedule", "node", "key", "context"] as const;
export type NameKind = (typeof nameKinds)[number];

const kinds = new WeakMap<object, NameKind>();

/** Marks the definition of an argument or a flag, and returns it. */
export function completes<Definition extends object>(kind: NameKind, definition: Definition): Definition {
  kinds.set(definition, kind);
  return definition;
}

/**
 * Returns the kind of names that the argument or flag accepts. Undefined if its values are not names in the cluster.
 */
export function kindCompleted(definition: object): NameKind | undefined {
  return kinds.get(definition);
}
