/** The warning of all front ends that cloud-init does not apply a changed setting to an existing guest. */

const reason = "cloud-init reads that only at the first boot, and not after a restart";

/** `settings` are the names that the front end uses, such as `ssh-key` or `ssh_key`. */
export function firstBootNote(title: string, settings: readonly string[]): string {
  const logins = settings.some((name) => /ssh|password/i.test(name)) ? ": until then, the former login works" : "";
  const fact = `the change of ${settings.join(", ")} does not reach the guest of ${title} if it has booted before`;
  return `${fact}; ${reason}. Make the change in the guest, too${logins}`;
}

/**
 * Returns the notes of a plan with the warning for `settings` in place of the daemon's. The daemon's plan lacks a new
 * password, which it cannot compare, and removed settings, which `apply` keeps.
 */
export function withFirstBootNote(
  notes: readonly string[],
  title: string,
  settings: readonly string[],
): readonly string[] {
  if (settings.length === 0) return notes;
  return [firstBootNote(title, settings), ...notes.filter((note) => !note.includes(reason))];
}
