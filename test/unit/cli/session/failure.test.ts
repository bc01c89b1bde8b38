import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { describe, expect, test } from "vitest";
import { failureOf } from "../../../../src/cli/session/failure.ts";
import { UserError, exitStatus } from "../../../../src/base/errors.ts";

describe("a failure", () => {
  test("shows what failed, where, what to do next, and the code", () => {
    const details = { node: "n1", group: "meta", leader: "127.0.0.1:7102", next: "Try `blixard cluster status`." };
    const { text, exit, json } = failureOf(
      new UserError("NO_LEADER", "no leader is known", details),
      "blixard vm list",
    );
    expect(text).toBe(
      [
        "error: no leader is known",
        "  where  node n1, the leader is 127.0.0.1:7102",
        "  next   Try `blixard cluster status`.",
        "  code   NO_LEADER (the command can be repeated safely)",
      ].join("\n"),
    );
    expect(exit).toBe(4);
    expect(json).toEqual({ error: { code: "NO_LEADER", message: "no leader is known", ...details, retrySafe: true } });
  });

  test("names a missing flag with its dashes, and without the colours that the parser adds at a terminal", () => {
    const message = "The following error occurred:\n  \u001b[2mMissing required flag role\u001b[22m";
    const { text } = failureOf(Object.assign(new Error(message), { parse: {} }), "blixard user add");
    expect(text).toContain("error: the flag --role is missing\n");
  });

  test("names the group only if it is a shard", () => {
    const error = new UserError("NO_LEADER", "no leader is known", { node: "n1", group: "shard-1" });
    expect(failureOf(error, "blixard kv get").text).toContain("  where  node n1, group shard-1\n");
  });

  test("omits unknown parts; in JSON they are null", () => {
    const { text, json } = failureOf(new UserError("CONFLICT", "/a is at version 2"), "blixard kv cas");
    expect(text).toBe("error: /a is at version 2\n  code   CONFLICT");
    expect(json?.error).toEqual({
      code: "CONFLICT",
      message: "/a is at version 2",
      node: null,
      group: null,
      leader: null,
      next: null,
      retrySafe: false,
    });
  });

  test("with an unknown outcome does not promise that a retry is safe, because a new command has another request id", () => {
    const { text, json } = failureOf(new UserError("OUTCOME_UNKNOWN", "the answer was lost"), "blixard kv cas");
    expect(text).toBe("error: the answer was lost\n  code   OUTCOME_UNKNOWN");
    expect(json?.error.retrySafe).toBe(false);
  });

  test.each([
    ["FAILED", exitStatus.failed],
    ["INVALID_ARGUMENT", exitStatus.usage],
    ["NOT_FOUND", exitStatus.notFound],
    ["NO_LEADER", exitStatus.noLeader],
    ["OUTCOME_UNKNOWN", exitStatus.outcomeUnknown],
    ["NO_QUORUM", exitStatus.outcomeUnknown],
    ["CONFLICT", exitStatus.conflict],
    ["UNREACHABLE", exitStatus.unreachable],
    ["TRACE_REFUSED", exitStatus.verificationFailed],
  ] as const)("%s exits %i", (code, status) => {
    expect(failureOf(new UserError(code, "so it is"), "blixard").exit).toBe(status);
  });

  test("is recognised by its fields, also from another copy of the class", () => {
    class UserErrorOfAnotherFile extends Error {
      override readonly name = "UserError";
      readonly code = "PORT_IN_USE";
      readonly place = { next: "Give another." };
    }
    expect(failureOf(new UserErrorOfAnotherFile("it is in use"), "blixard")).toMatchObject({
      exit: 6,
      json: { error: { code: "PORT_IN_USE", next: "Give another." } },
    });
  });

  test("of a flag names the flag", () => {
    const thrown = new UserError(
      "INVALID_ARGUMENT",
      'Parsing --timeout \n\t"x" is not a duration\nSee more help with --help',
    );
    expect(failureOf(thrown, "blixard").json?.error.message).toBe('--timeout: "x" is not a duration');
  });

  test("of a missing file is an error of the user", () => {
    const thrown = Object.assign(new Error("ENOENT"), { code: "ENOENT", path: "/no/such", syscall: "open" });
    expect(failureOf(thrown, "blixard verify")).toMatchObject({
      exit: 3,
      text: expect.stringContaining("/no/such: there is no such file"),
    });
  });

  test("of a directory in place of a file is an error of the user, also without its name", async () => {
    await using directory = await open(tmpdir());
    const thrown: unknown = await directory.read().catch((error: unknown) => error);
    expect(failureOf(thrown, "blixard cluster restore")).toMatchObject({
      exit: 1,
      json: { error: { code: "FAILED", message: "a directory was given in place of a file" } },
    });
  });

  test("caused by a bug shows its stack and exits with 1", () => {
    const { text, exit, json } = failureOf(new TypeError("x is undefined"), "blixard vm list");
    expect(text).toContain("TypeError: x is undefined\n    at ");
    expect(text).toContain("bug of blixard");
    expect(exit).toBe(1);
    expect(json?.error).toMatchObject({ code: "FAILED", retrySafe: false });
  });

  test("escapes control characters in texts of others", () => {
    const { text } = failureOf(new UserError("NOT_FOUND", "there is no \u001b[31mred\u0007"), "blixard");
    expect(text).toContain("\\u001b[31mred\\u0007");
    expect(text).not.toContain("\u001b");
  });
});
