/** Reads the comments of the proto, which describe calls and fields in the OpenAPI document. The loader drops them. */

const block = /^(?:message|service) (\w+)/;
const member = /^\s+(?:rpc (\w+)|(?:repeated |optional )?[\w.]+ (\w+) = \d)/;

/**
 * Returns the comments above and beside declarations, by `Message`, `Message.fieldName`, `Service` and `Service.Call`.
 */
export function readComments(proto: string): ReadonlyMap<string, string> {
  const comments = new Map<string, string>();
  let parent = "";
  let above: string[] = [];
  for (const line of proto.split("\n")) {
    const [, code = line, comment = ""] = /^(.*?)\/\/ ?(.*)$/.exec(line) ?? [];
    if (code.trim() === "") {
      above = line.trim() === "" ? [] : [...above, comment];
      continue;
    }
    const opened = block.exec(code)?.[1];
    parent = opened ?? parent;
    const [, call, field] = member.exec(code) ?? [];
    const name = call ?? field?.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase());
    // Omit the trailing comment of a call, which only lists its roles.
    const text = [...above, call === undefined ? comment : ""].join(" ").trim();
    if (text !== "" && (opened ?? name) !== undefined) comments.set(opened ?? `${parent}.${name}`, text);
    above = [];
  }
  return comments;
}
