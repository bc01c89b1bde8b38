/**
 * Distinguishes VMs that had the same name, and follows each through its renames. Events from before level 7 have no
 * uuid, so a `Life` also records when the VM had which name.
 */

import { workloadOf } from "../../core/state-machine/state/event-subject.ts";
import type { ShownEvent } from "../../core/state-machine/state/events.ts";
import { formerNameIn, LifeIndex, type Lifetime } from "../../core/state-machine/model/vms/life-index.ts";

export interface NameSpan {
  readonly name: string;
  /** The first and the last entry at which the VM had this name. */
  readonly first: number;
  last: number;
}

export interface Life extends Lifetime<ShownEvent> {
  uuid: string | null;
  readonly spans: NameSpan[];
}

/** A VM that exists now. */
export interface PresentVm {
  readonly uuid: string;
  readonly name: string;
}

/** Returns the lives of the VMs that have or had `id` as their uuid or full name, the latest first. */
export function livesOf(id: string, namings: readonly ShownEvent[], present: readonly PresentVm[]): readonly Life[] {
  const lives = new Lives();
  for (const event of namings) lives.follow(event);
  for (const { uuid, name } of present) lives.find(uuid, name, Number.MAX_SAFE_INTEGER);
  const since = ({ uuid, spans }: Life): number =>
    uuid === id ? Infinity : (spans.findLast(({ name }) => name === id)?.first ?? -1);
  return lives.all.filter((life) => since(life) >= 0).sort((one, other) => since(other) - since(one));
}

export function isOfLife(event: ShownEvent, { uuid, spans }: Life): boolean {
  if (event.vmUuid !== undefined) return event.vmUuid === uuid;
  const subject = workloadOf(event);
  return spans.some(({ name, first, last }) => name === subject && event.index >= first && event.index <= last);
}

class Lives {
  readonly all: Life[] = [];
  readonly #index = new LifeIndex<ShownEvent, Life>();
  /** The latest span of each name. */
  readonly #spans = new Map<string, NameSpan>();

  follow(event: ShownEvent): void {
    const { index, what, vmUuid = null } = event;
    const life = what === "created" ? this.#begin(vmUuid) : this.find(vmUuid, formerNameIn(event), index);
    this.#index.follow(life, event);
    const name = this.#index.nameOf(life);
    if (name === null) endLastSpan(life, index);
    else this.#beginSpan(life, name, index);
  }

  /** Returns the VM that has `name` at the entry `index`. A gap may hide how it got the name. */
  find(uuid: string | null, name: string, index: number): Life {
    const life = this.#index.find(uuid, name) ?? this.#begin(uuid);
    life.uuid ??= uuid;
    this.#index.add(life);
    if (life.spans.at(-1)?.name === name) return life;
    const span = this.#spans.get(name);
    const isFirst = span === undefined && life.spans.length === 0;
    this.#index.setName(life, name);
    this.#beginSpan(life, name, isFirst ? 0 : Math.min(index, (span?.last ?? index) + 1));
    return life;
  }

  #begin(uuid: string | null): Life {
    const life: Life = { uuid, spans: [] };
    this.all.push(life);
    return life;
  }

  #beginSpan(life: Life, name: string, first: number): void {
    const former = this.#spans.get(name);
    if (former?.last === Infinity) former.last = first - 1;
    endLastSpan(life, first - 1);
    const span = { name, first, last: Infinity };
    life.spans.push(span);
    this.#spans.set(name, span);
  }
}

function endLastSpan({ spans }: Life, index: number): void {
  const span = spans.at(-1);
  if (span?.last === Infinity) span.last = index;
}
