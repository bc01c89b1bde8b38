/** Thread that reads and changes the trace files and checkpoints that a member stores; see `trace-store.ts`. */

import { workerData } from "node:worker_threads";
import { unreachable } from "../../base/assert.ts";
import { serveSteps } from "../thread-steps.ts";
import { archiveArrival, receive, removeFiles } from "./archive-changes.ts";
import { archivedFiles, storedFiles } from "./stored-file-listing.ts";
import { storedPieces } from "./stored-file-pieces.ts";
import type { StoreTask } from "./trace-store.ts";

const dataDir = workerData as string;

serveSteps(function* (task: StoreTask) {
  switch (task.kind) {
    case "list":
      return yield* storedFiles(dataDir, task.closedOnly);
    case "list-archive":
      return yield* archivedFiles(dataDir);
    case "read":
      return yield* storedPieces(dataDir, task.path, task.offset);
    case "receive":
      return receive(dataDir, task.data, task.isFirst);
    case "admit":
      return void (yield archiveArrival(dataDir, task.expected));
    case "remove":
      return removeFiles(dataDir, task.paths, task.members);
    default:
      return unreachable(task);
  }
});
