/** The help of a flag that takes a list. Each front end says in its own sentence how to give several values. */

interface FlagHelp {
  readonly description?: string;
  readonly helpWith?: (sentence: string) => string;
}

/** Returns the options of such a flag. `usual` describes its default. */
export function listOptions(help: string, usual?: string) {
  const helpWith = (sentence: string) => [help, sentence, usual && `[default: ${usual}]`].filter(Boolean).join(" ");
  const description = helpWith("Can be repeated.");
  return { description, helpWith, multiple: true as const, multipleNonGreedy: true, default: [] };
}

export function helpOf({ description = "", helpWith }: FlagHelp, aboutLists: string): string {
  return helpWith?.(aboutLists) ?? description;
}
