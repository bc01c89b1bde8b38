/**
 * The text of one generated function. Only literals are copied from the specification; all identifiers are generated
 * (`c0`, `v1`).
 */
export class Source {
  readonly #constants = new Map<unknown, string>();
  readonly #kept: string[] = [];
  /** The variables of each function whose text is being written, the innermost last. */
  readonly #frames: string[][] = [];
  #names = 0;

  /** Returns the name under which the code has this value or function. */
  constant(value: unknown): string {
    let name = this.#constants.get(value);
    if (name === undefined) this.#constants.set(value, (name = `c${this.#constants.size}`));
    return name;
  }

  call(run: (...args: never[]) => unknown, ...args: readonly (string | number)[]): string {
    return `${this.constant(run)}(${args.join(",")})`;
  }

  /** Declares a variable of the innermost function. Generated code has no loops, so it is undefined when reached. */
  variable(): string {
    const name = `v${this.#names++}`;
    this.#frames.at(-1)!.push(name);
    return name;
  }

  /** Declares a variable that keeps its value between calls. */
  kept(): string {
    const name = `k${this.#names++}`;
    this.#kept.push(name);
    return name;
  }

  /** Returns a function with `arity` parameters. `body` gets their names and returns an expression. */
  arrow(arity: number, body: (...parameters: string[]) => string): string {
    const parameters = Array.from({ length: arity }, () => `p${this.#names++}`);
    this.#frames.push([]);
    const result = body(...parameters);
    return `((${parameters.join(",")})=>{${declared(this.#frames.pop()!)}return ${result}})`;
  }

  /** Evaluates `text`, which `arrow` has returned. */
  build(text: string): unknown {
    const constants = [...this.#constants.values()].map((name, index) => `const ${name}=all[${index}];`);
    const make = new Function("all", `"use strict";${constants.join("")}${declared(this.#kept)}return ${text}`);
    return make([...this.#constants.keys()]);
  }
}

function declared(names: readonly string[]): string {
  return names.length === 0 ? "" : `var ${names.join(",")};`;
}
