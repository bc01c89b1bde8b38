/**
 * Decides which workload an event is about, for the history and for the report of an export. Names change and are used
 * again, so the uuid decides. Events from before level 7 have none: then the present holder of the name is meant.
 */

export class LifeIndex<Life extends { readonly uuid: string | null }> {
  readonly #byUuid = new Map<string | null, Life>();
  readonly #byName = new Map<string, Life>();

  /** A uuid that is null or empty is not known. Without a name, only the uuid counts. */
  find(uuid: string | null, name?: string): Life | undefined {
    const holder = name === undefined ? undefined : this.#byName.get(name);
    return this.#byUuid.get(uuid) ?? (uuid && holder?.uuid ? undefined : holder);
  }

  /** Must be called for a new life, and when its uuid becomes known. */
  add(life: Life): void {
    if (life.uuid) this.#byUuid.set(life.uuid, life);
  }

  /** A new life has no `former` name, and a deleted one no `next`. A gap may hide that another life has lost `next`. */
  rename(life: Life, { former, next }: { readonly former?: string | undefined; readonly next?: string }): void {
    if (former !== undefined && this.#byName.get(former) === life) this.#byName.delete(former);
    if (next !== undefined) this.#byName.set(next, life);
  }
}
