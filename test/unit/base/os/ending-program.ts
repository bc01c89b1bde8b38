/** Starts a thread that compresses, and ends it in the way that the argument names. */

import { once } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import { startThreadBeside } from "../../../../src/base/os/start-thread.ts";

const thread = startThreadBeside(import.meta.url, "compressing-thread", {});
await once(thread, "message");
await pause(100);
if (process.argv[2] === "terminate") await thread.terminate();
if (process.argv[2] === "exit") process.exit(0);
thread.unref();
