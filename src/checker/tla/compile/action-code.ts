import { compileAction, type Run } from "./compile-action.ts";
import type { ActionPlan } from "./compile-assign.ts";
import type { Labels } from "./labels.ts";
import type { Loaded } from "../load.ts";
import type { Level } from "./mentions.ts";
import { FrameLayout, newFrame, type Frame } from "./registers.ts";
import { Dependencies, type Operator } from "./scope.ts";
import type { SourceLocation } from "../values/fault.ts";
import type { Value } from "../values/value-kinds.ts";
import type { Watch } from "./watch.ts";

/** An action compiled to a search for its next states. */
export interface CompiledAction {
  readonly arity: number;
  readonly layout: FrameLayout;
  readonly run: Run;
}

/** Optional observers of a search. */
export interface Followers {
  readonly watch?: Watch;
  readonly labels?: Labels;
  readonly trail?: SourceLocation[];
}

/** Compiles the actions of one specification, each once. */
export class ActionCodes {
  readonly #known = { next: new Map<string, CompiledAction>(), state: new Map<string, CompiledAction>() };
  readonly #loaded: Loaded;
  readonly #found: () => boolean;

  /** The search calls `found` for each way to satisfy an action, and ends if `found` returns true. */
  constructor(loaded: Loaded, found: () => boolean) {
    this.#loaded = loaded;
    this.#found = found;
  }

  get(name: string, arity: number, mode: Level): CompiledAction {
    const known = this.#known[mode];
    let compiled = known.get(name);
    if (compiled === undefined || compiled.arity !== arity)
      known.set(name, (compiled = this.compile(name, arity, mode, {})));
    return compiled;
  }

  compile(name: string, arity: number, mode: Level, { watch, labels, trail }: Followers): CompiledAction {
    const operator =
      labels === undefined ? this.#loaded.find(name, arity) : this.#behind(this.#loaded.find(name, arity));
    const { definition, home } = operator;
    const layout = new FrameLayout(home.frame);
    const scope = home.within(layout);
    for (const parameter of definition.parameters) scope.bind(parameter.name);
    const { compilation } = this.#loaded;
    const before = compilation.dependencies;
    compilation.dependencies = new Dependencies();
    try {
      const plan: ActionPlan = {
        mode,
        watch: watch ?? null,
        labels: labels ?? null,
        trail,
        isLazy: compilation.isTrusted,
        inlining: [definition],
        procedures: new Map(),
      };
      return { arity, layout, run: compileAction(definition.body, scope, () => this.#found(), plan) };
    } finally {
      compilation.dependencies = before;
    }
  }

  /** Follows definitions that only rename another one, and returns the last. */
  #behind(operator: Operator): Operator {
    const { body } = operator.definition;
    if (body.kind !== "apply" || body.args.length > 0 || body.path.length > 0) return operator;
    const binding = operator.home.lookup(body.name);
    return binding?.kind === "operator" ? this.#behind(binding.operator) : operator;
  }
}

/** Makes a frame for one run of `compiled` with these arguments. */
export function frameFor(compiled: CompiledAction, args: readonly Value[]): Frame {
  const frame: Frame = newFrame(compiled.layout.size);
  for (let i = 0; i < args.length; i++) frame[i + 1] = args[i];
  return frame;
}
