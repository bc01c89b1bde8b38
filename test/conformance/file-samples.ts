/**
 * Makes the samples of test/samples/rejected with errors that affect whole files: `npx tsx test/conformance/file-samples.ts`.
 * It prints all verdicts; check them before you commit.
 */

import { damage } from "./make-samples.ts";
import { type Files } from "./sample-files.ts";
import { samplePath } from "../samples/sample-path.ts";

const headersOf = (files: Files, node: string) =>
  [...files].flatMap(([path, lines]) => (path.startsWith(`${node}/`) ? lines.slice(0, 1) : []));

await damage(samplePath("accepted/leader-killed"), [
  {
    name: "traces-of-a-node-missing",
    about: "the traces of a member are missing, so the others seem to answer messages that were never sent",
    change: (files) => {
      for (const path of files.keys()) if (path.startsWith("n2/")) files.delete(path);
    },
  },
  {
    name: "header-with-the-name-of-another-node",
    about: "the headers of one member have the name of another one, which would get the blame",
    change: (files) => {
      for (const header of headersOf(files, "n3")) header["name"] = "n2";
    },
  },
  {
    name: "header-with-a-new-name",
    about: "a node has another name after a restart",
    change: (files) => {
      headersOf(files, "n1").at(-1)!["name"] = "n7";
    },
  },
]);
