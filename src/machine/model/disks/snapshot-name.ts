/** A snapshot is called NAME, or NAME@WORKER if several workers have one of that name. */

/** Splits the text. It does not check the parts. */
export function splitSnapshotName(text: string): { readonly name: string; readonly worker?: string } {
  const at = text.indexOf("@");
  return at < 0 ? { name: text } : { name: text.slice(0, at), worker: text.slice(at + 1) };
}

/** Returns the name of a snapshot that blixard takes by itself, such as `before-2026-10-01-14-30-00`. */
export function datedName(prefix: string, date = new Date()): string {
  return `${prefix}-${date.toISOString().slice(0, 19).replaceAll(/[:T]/g, "-")}`;
}
