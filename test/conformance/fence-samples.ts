/**
 * Makes the rejected sample of a fence test, from its story. Run it when the format of trace lines changes:
 * `npx tsx test/conformance/fence-samples.ts`. It prints the verdict; check it before you commit.
 */

import { traceFileName } from "../../src/trace/trace-file-name.ts";
import { play, stories } from "../proofs/simulation/stories.ts";
import { samplePath } from "../samples/sample-path.ts";
import { write, writeVerdict } from "./make-samples.ts";
import { find, isEvent } from "./sample-files.ts";

const files = play(stories["fence-test"]);
const kill = find(files, isEvent("KillVm")).line;
Object.assign(kill, { vm: "web", uuid: "uuid-of-web" });
const file = traceFileName({ incarnation: 1, part: 1 });
const directory = samplePath("rejected", "fence-tested-with-an-ordinary-vm");
write(
  directory,
  new Map([...files].map(([node, lines]) => [`${node}/${file}`, lines.filter(({ clock }) => clock <= kill.clock)])),
);
await writeVerdict(directory, "a worker tests the fence with a VM that is no test guest");
