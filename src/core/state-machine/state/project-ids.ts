import type { ReplicatedState } from "./state.ts";

/** Returns the id of the project that has this name now; "" for no project, and below level 8. */
export function projectIdOf({ projects }: ReplicatedState, name = ""): string {
  return projects.peek(name)?.identity?.id ?? "";
}
