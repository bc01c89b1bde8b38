/** The rights of a user, an API token or a group, in words. */

export interface Rights {
  readonly role: string;
  /** Absent or empty: the role holds for the whole cluster. */
  readonly projects?: readonly string[] | undefined;
}

/** Returns `operator`, or `operator of blog, shop`. Two rights are equal if their words are. */
export function rightsInWords({ role, projects = [] }: Rights): string {
  return projects.length === 0 ? role : `${role} of ${projects.join(", ")}`;
}
