/** Thread that checks runs for `threads.ts`. Its notes are the numbers of checked lines. */

import { checkFiles } from "./check.ts";
import { serveTasks } from "../../base/os/thread-task.ts";
import type { ThreadTask } from "./threads.ts";

serveTasks(({ run, options }: ThreadTask, notify: (lines: number) => void) =>
  checkFiles(run, { ...options, onProgress: ({ lines }) => notify(lines) }),
);
