/**
 * Returns the module `name`, which has no ending and is relative to the module whose `import.meta.url` is `beside`.
 * It is a source if that one is: Node.js runs both kinds.
 */
export function moduleBeside(beside: string, name: string): URL {
  return new URL(`./${name}.${beside.endsWith(".ts") ? "ts" : "js"}`, beside);
}
