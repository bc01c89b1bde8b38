/** The guard of membership changes (row M6). */

import { expect, test } from "vitest";
import { isAnswerSince, silentVoters } from "../../../../src/core/raft/change-guard.ts";
import type { Configuration, ConfigurationChange } from "../../../../src/core/raft/configuration.ts";
import { nextConfiguration } from "../../../../src/core/raft/next-configuration.ts";

const listOf = (ids: string) => [...ids].map((id) => ({ id, name: id, address: `${id}:1` }));

function problemOf(voters: string, learners: string, answering: string, change: ConfigurationChange): string | null {
  const present = { voters: listOf(voters), learners: listOf(learners) };
  const next = nextConfiguration(present, change, () => 0, 0) as Configuration;
  return silentVoters(present, next, (id) => answering.includes(id))?.problem ?? null;
}

test("a living voter cannot go while a dead one stays, but the dead one can", () => {
  for (const kind of ["remove", "demote"] as const) {
    expect(problemOf("abc", "", "ab", { kind, id: "b" })).toMatch(/1 of 2 voters answer, and 2 are needed.* from c$/);
    expect(problemOf("abc", "", "ab", { kind, id: "c" })).toBeNull();
    expect(problemOf("abcde", "", "abcd", { kind, id: "b" })).toBeNull();
  }
});

test("a leader that removes itself does not count", () => {
  expect(problemOf("abc", "", "ab", { kind: "remove", id: "a" })).toMatch(/1 of 2 voters answer/);
});

test("a silent learner is not promoted, also if the others are a quorum", () => {
  for (const voters of ["a", "abc"])
    expect(problemOf(voters, "d", "abc", { kind: "promote", id: "d" })).toMatch(/^d cannot become a voter/);
});

test("a joint configuration needs a majority of the old voters, and one of the new", () => {
  const replace = (leaving: string, entering: string) =>
    ({ kind: "replace", leaving: [...leaving], entering: [...entering] }) as const;
  expect(problemOf("abc", "de", "ade", replace("bc", "de"))).toMatch(/1 of 3 voters answer.* from b, c$/);
  expect(problemOf("abcde", "f", "abcf", replace("bc", "f"))).toMatch(/2 of 4 voters answer.* from d, e$/);
  expect(problemOf("abc", "d", "abd", replace("c", "d"))).toBeNull();
});

test("a change that keeps the voters needs their quorum, too", () => {
  expect(problemOf("abc", "d", "ad", { kind: "remove", id: "d" })).toMatch(/1 of 3 voters answer/);
});

test("an answer counts only if it has left after the request, and from a member that has acknowledged entries", () => {
  const contact = { matchIndex: 7, heardMs: 1_200, delayMs: 80 };
  expect(isAnswerSince(contact, 1_000)).toBe(true);
  expect(isAnswerSince(contact, 1_150)).toBe(false);
  expect(isAnswerSince({ ...contact, matchIndex: 0 }, 1_000)).toBe(false);
});
