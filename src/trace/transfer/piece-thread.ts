/** Thread that reads pieces of the trace of a node; see `piece-reader.ts`. */

import { workerData } from "node:worker_threads";
import { serveSteps } from "../thread-steps.ts";
import { type TracePosition, tracePieces } from "./trace-pieces.ts";

serveSteps((from: TracePosition) => tracePieces(workerData as string, from));
