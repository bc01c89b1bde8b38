/**
 * Decides which workload an event is about, for all that read the past from events. Names change and are used again,
 * so the uuid decides. Events from before level 7 have none: then the present holder of the name is meant.
 */

export class LifeIndex<Life extends { readonly uuid: string | null }> {
  readonly #byUuid = new Map<string | null, Life>();
  readonly #byName = new Map<string, Life>();
  readonly #names = new Map<Life, string>();

  /** A uuid that is null or empty is not known. Without a name, only the uuid counts. */
  find(uuid: string | null, name?: string): Life | undefined {
    const holder = name === undefined ? undefined : this.#byName.get(name);
    return this.#byUuid.get(uuid) ?? (uuid && holder?.uuid ? undefined : holder);
  }

  /** Must be called for a new life, and when its uuid becomes known. */
  add(life: Life): void {
    if (life.uuid) this.#byUuid.set(life.uuid, life);
  }

  /** Returns null if the workload is deleted, or if another one has taken its name. */
  nameOf(life: Life): string | null {
    const name = this.#names.get(life);
    return name !== undefined && this.#byName.get(name) === life ? name : null;
  }

  /** The name of a deleted workload is null. A gap may hide that another life has lost the name. */
  setName(life: Life, name: string | null): void {
    const former = this.nameOf(life);
    if (former !== null) this.#byName.delete(former);
    if (name === null) return;
    this.#byName.set(name, life);
    this.#names.set(life, name);
  }
}
