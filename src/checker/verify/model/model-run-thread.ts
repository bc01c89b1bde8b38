/** Thread that explores a model for `model-apart.ts`. */

import { serveTasks } from "../../../base/os/thread-task.ts";
import type { ModelNote, ModelTask } from "./model-apart.ts";
import { runModel } from "./model-run.ts";

serveTasks((task: ModelTask, notify: (note: ModelNote) => void) =>
  runModel({
    ...task,
    onBegin: (begun) => notify({ kind: "begun", begun }),
    onProgress: (progress, seconds) => notify({ kind: "progress", progress, seconds }),
    print: (text) => notify({ kind: "print", text }),
  }),
);
