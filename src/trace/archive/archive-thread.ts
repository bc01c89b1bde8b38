/** Thread that reads and changes the files that a member holds; see `held-store.ts`. */

import { workerData } from "node:worker_threads";
import { unreachable } from "../../base/assert.ts";
import { serveSteps } from "../thread-steps.ts";
import { admit, receive, removeFiles } from "./archive-changes.ts";
import { archivedFiles, heldFiles } from "./held-listing.ts";
import { heldPieces } from "./held-pieces.ts";
import type { StoreTask } from "./held-store.ts";

const dataDir = workerData as string;

serveSteps(function* (task: StoreTask) {
  switch (task.kind) {
    case "list":
      return yield* heldFiles(dataDir, task.closedOnly);
    case "list-archive":
      return yield* archivedFiles(dataDir);
    case "read":
      return yield* heldPieces(dataDir, task.path, task.offset);
    case "receive":
      return receive(dataDir, task.data, task.isFirst);
    case "admit":
      return void (yield admit(dataDir, task.expected));
    case "remove":
      return removeFiles(dataDir, task.paths, task.members);
    default:
      return unreachable(task);
  }
});
