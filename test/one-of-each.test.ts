/** Checks that no error is dropped silently, and that shared means are not written a second time. */

import { readdirSync, readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";

const src = new URL("../src/", import.meta.url);
const sources = readdirSync(src, { recursive: true, encoding: "utf8" })
  .filter((path) => /(?<!\.generated)\.tsx?$/.test(path))
  .map((path) => ({ path, text: readFileSync(new URL(path, src), "utf8") }));

/** These programs are copied as single files, so they cannot import anything. */
const standalone = ["drivers/process-guest.ts", "drivers/program-runner.ts"];

interface Rule {
  readonly rule: string;
  readonly pattern: RegExp;
  /** The pattern must find each of these. */
  readonly samples: readonly string[];
  /** The beginnings of the paths that may match. */
  readonly except: readonly string[];
}

/** A function without parameters that returns a constant. */
const constant = String.raw`\(\)(?:: [\w[\]]+)? => (?:undefined|null|true|false|\d+|""|\[\]|\{\})`;

const rules: readonly Rule[] = [
  {
    rule: "a catch names the errors that it expects, with base/os/expected-errors.ts",
    pattern: new RegExp(
      [
        String.raw`\.catch\(\s*${constant}`,
        String.raw`\.then\(\s*(?:\w+|\(\w*\) => [^\n]*),\s*${constant},?\s*\)`,
        // A handler may also throw an error of its own, or watch a promise that has a name and is used elsewhere.
        String.raw`\)\s*\.catch\(\s*(?:async )?\((?:_\w*)?\) =>(?!\s*(?:\{\s*throw|refuse|Promise\.reject))`,
      ].join("|"),
    ),
    samples: [
      "done.catch(() => undefined);",
      "await read().catch(() => Buffer.alloc(0));",
      "await read()\n  .catch((): string[] => []);",
      "stat(path).then(\n  () => true,\n  () => false,\n);",
    ],
    // The page shows each failure to its user, and has no log.
    except: [...standalone, "web/page/"],
  },
  {
    rule: "a catch block that drops its error says which one it expects, or throws another",
    pattern: /\bcatch \{(?![^}]*?(?:\/\/ |\bthrow ))/,
    samples: ["} catch {\n  return null;\n}\n// The next step."],
    except: [...standalone, "web/page/"],
  },
  {
    rule: "a file is written whole by base/os/whole-file.ts",
    pattern: /\bwriteFile(?:Sync)?\(([^,]+),[^]{0,400}?\brename(?:Sync)?\(\1,/,
    samples: ["await writeFile(`${path}.new`, text);\nawait rename(`${path}.new`, path);"],
    // The copy of a trace arrives in pieces, over several calls.
    except: [...standalone, "base/os/whole-file.ts", "trace/transfer/trace-copy.ts"],
  },
  {
    rule: "a program beside the daemon runs as a ChildProgram",
    pattern: /\bsetPriority\([\w.]*\.pid/,
    samples: ["setPriority(child.pid, 10);"],
    // Drivers start processes that outlive the daemon, and the command line starts the daemon.
    except: ["daemon/host/child-program.ts", "drivers/", "cli/demo/", "cli/work/"],
  },
  {
    rule: "the silence of a stream is limited by base/os/silence-limit.ts",
    pattern: /new SilenceTimer\(/,
    samples: ["const timer = new SilenceTimer(silenceMs, abort);"],
    except: ["base/os/silence-limit.ts"],
  },
  {
    rule: "work on a few items at a time uses `inParallel`",
    pattern: /Promise\.all\(Array\.from\(\{ length: \w+ \}, \w+\)\)/,
    samples: ["await Promise.all(Array.from({ length: requestsAtOnce }, work));"],
    except: ["base/serial-queue.ts"],
  },
  {
    rule: "an event finds the life of its VM by core/state-machine/model/vms/life-index.ts",
    pattern: /new Map<string[^>]*Life\b/,
    samples: ["readonly #byName = new Map<string, VmLife>();"],
    except: ["core/state-machine/model/vms/life-index.ts"],
  },
  {
    rule: "the former name of a VM is read by `renamedFrom`",
    pattern: /matchText\([\w.]+, "vm-renamed"/,
    samples: ['matchText(event.text, "vm-renamed")?.[1]'],
    except: ["core/state-machine/texts/former-texts.ts"],
  },
  {
    rule: "the renames of VMs are followed by `LifeIndex`",
    pattern: /\brenamedFrom\(/,
    samples: ["lives.find(null, renamedFrom(event) ?? subject)"],
    // The redaction replaces the name in one event, and follows nothing.
    except: [
      "core/state-machine/model/vms/life-index.ts",
      "core/state-machine/texts/former-texts.ts",
      "audit/record-redaction.ts",
    ],
  },
  {
    rule: "the voters are asked to copy files by `askNextVoters`",
    pattern: /\bcluster\.(?:keepTraces|copyHistory)\((?<!copyThere: .*)/,
    samples: ["await tryCall(member, ({ cluster }) => cluster.copyHistory({}));"],
    except: [],
  },
  {
    rule: "items are grouped by `groupBy`",
    pattern: /if \((\w+) === undefined\) \w+\.set\(.*, \[(\w+)\]\);\s*else \1\.push\(\2\);\s*\}\s*return/,
    samples: ["if (own === undefined) keys.set(key, [item]);\nelse own.push(item);\n}\nreturn keys;"],
    except: [],
  },
];

describe.each(rules)("$rule", ({ pattern, samples, except }) => {
  test("no file breaks the rule", () => {
    const checked = sources.filter(({ path }) => !except.some((beginning) => path.startsWith(beginning)));
    expect(checked.flatMap(({ path, text }) => pattern.exec(text)?.[0].replace(/^/, `${path}: `) ?? [])).toEqual([]);
  });

  test("each exception names a file", () => {
    expect(except.filter((beginning) => !sources.some(({ path }) => path.startsWith(beginning)))).toEqual([]);
  });

  test("the rule finds its samples", () => {
    expect(samples.filter((sample) => !pattern.test(sample))).toEqual([]);
  });
});
