/** Vitest runs this before each test file. It gives the seed of `seeds.ts` to all that draws by itself. */

import * as fc from "fast-check";
import { beforeEach } from "vitest";
import { restartSamples, seed } from "./seeds.ts";

fc.configureGlobal({ seed });
restartSamples("file");
beforeEach(({ task }) => restartSamples(task.id));
