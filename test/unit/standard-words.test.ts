/** Texts keep their words on the wire, where former releases read them, and users read the terms of the glossary. */

import { expect, test } from "vitest";
import { UserError } from "../../src/base/errors.ts";
import { failureOf } from "../../src/cli/session/failure.ts";
import { eventWords, standardDetails, waitingWords } from "../../src/client/vms/vm-words.ts";
import { inStandardWords } from "../../src/core/state-machine/texts/phrase-match.ts";
import { phrase, standardText, textOf, worded } from "../../src/core/state-machine/texts/wording.ts";
import { refusalText } from "../../src/web/views/refusal-text.ts";

const lack = phrase("lacks-room", phrase("free-memory", 1, 2));
const refusal = phrase("no-room", "room", 0, phrase("worker-unfit", "n1", "id", lack));
const sent = "no worker has room for VM room: n1 (id) has free only 1 of 2 MiB memory";
const shown = "no worker has capacity for VM room: n1 (id) has capacity for only 1 of 2 MiB memory";

test("a refusal keeps its text on the wire, in JSON and at level 1, and users read the standard words", () => {
  expect([textOf(refusal), standardText(refusal, 1), standardText(refusal, 2)]).toEqual([sent, sent, shown]);
  const { text, json } = failureOf(new UserError("NO_CAPACITY", `line 3: ${sent}`, {}, refusal), "blixard apply");
  expect(text).toContain(`error: line 3: ${shown}\n`);
  expect(json?.error.message).toBe(`line 3: ${sent}`);
  expect(refusalText(sent, refusal)).toBe(shown);
});

test("the text of a user stays as it is", () => {
  expect(inStandardWords(sent, undefined)).toBe(sent);
  const said = phrase("clauses", sent, refusal, "$&");
  expect(inStandardWords(textOf(said), said)).toBe(`${sent}; ${shown}; $&`);
  const text = textOf(phrase("copy-placed", "n2"));
  expect(standardDetails({ kind: "cluster", text, phrase: "" })).toBe(text);
});

test("the reason inside an event gets the standard words", () => {
  const said = phrase("vm-end", "host-stop", 0, null, phrase("disk-not-moved", "n2", "timeout"));
  expect(eventWords(textOf(said), said)).toBe("the migration to worker n2 failed: timeout");
});

test.each([
  ["worker n2 gets the second copy of its disk", "worker n2 gets the replica of its disk"],
  ["to make room for another workload", "to free capacity for another workload"],
  [
    "its disk stays full, so it restarts from its second copy on worker n2",
    "its disk stays full, so it restarts from its replica on worker n2",
  ],
])("an event of the history gets the standard words without its phrase: %s", (text, words) => {
  expect(standardDetails({ kind: "vm", text, phrase: "" })).toBe(words);
});

test("a VM that waits for a preemption keeps on the wire the words by which 0.4.0 hides names", () => {
  const details = worded("waiting", phrase("waits-for-preemption", "low", "batch"), 8);
  expect(details.waiting).toBe("waits until low, batch made way");
  expect(waitingWords(details)).toBe("waits for the preemption of low, batch");
});
