/** The advice of the command line, where the state machine and the client know no commands and no flags. */

const advice: readonly (readonly [RegExp, string])[] = [
  [/\bno worker is registered\b/, "Run `blixard worker register` on each machine that should run VMs."],
  [
    /\bthere is no image\b/,
    "`blixard image list` shows the images of the cluster, and `blixard image import` adds one. `blixard image list --catalogue` shows those that can be downloaded by name, such as debian:13.",
  ],
];

export function adviceFor(message: string): string | undefined {
  return advice.find(([pattern]) => pattern.test(message))?.[1];
}

export const failedMigrationAdvice = "Try again, or move it without --live: then it is stopped and started again.";
