/** What the code of `mutation.ts` calls. A switch is asked only where its mutant would make a difference. */

export abstract class Switches {
  /** The last string that each argument has had. */
  readonly #lastTexts = new Map<number, string>();

  abstract isOn(id: number): boolean;

  negate(id: number, value: unknown): unknown {
    return this.isOn(id) ? !value : value;
  }

  force(id: number, forced: boolean, value: unknown): unknown {
    return Boolean(value) !== forced && this.isOn(id) ? forced : value;
  }

  invert(id: number, value: unknown): unknown {
    return typeof value === "number" && value !== 0 && this.isOn(id) ? -value : value;
  }

  /**
   * Negates a boolean, and enlarges a number. A string becomes that of the previous call, so the code gets another VM,
   * node or file that exists.
   */
  change(id: number, value: unknown): unknown {
    if (typeof value === "boolean") return this.negate(id, value);
    if (typeof value === "number") return Number.isFinite(value) && this.isOn(id) ? value * 10 + 1 : value;
    if (typeof value !== "string") return value;
    const last = this.#lastTexts.get(id) ?? value;
    this.#lastTexts.set(id, value);
    return last !== value && this.isOn(id) ? last : value;
  }
}

export class EndlessLoop extends Error {}

/** The switches of one simulated run. */
export class MutantSwitch extends Switches {
  /** The mutants that would have made a difference so far. */
  readonly reached = new Set<number>();
  calls = 0;
  readonly #active: number | null;
  readonly #mostCalls: number;

  /** After `mostCalls`, every call throws. That ends a mutant which loops for ever. */
  constructor(active: number | null, mostCalls = Infinity) {
    super();
    this.#active = active;
    this.#mostCalls = mostCalls;
  }

  isOn(id: number): boolean {
    if (++this.calls > this.#mostCalls) throw new EndlessLoop("the mutant does not end");
    if (this.#active === null) this.reached.add(id);
    return id === this.#active;
  }
}

export let mutation = new MutantSwitch(null);

export function setSwitch(next: MutantSwitch): void {
  mutation = next;
}
