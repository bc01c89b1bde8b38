/** Arguments and flags that several commands take. */

import { Args, Flags } from "@oclif/core";
import { completes } from "../../client/settings/completes.ts";
import { parseDuration } from "../../client/values/duration.ts";
import { parseImageName } from "../../client/values/image-reference.ts";
import { parseKey, parseName, parseWholeNumber } from "../../client/values/name.ts";
import { memoryBounds, parseMebibytes } from "../../client/values/size.ts";

const nameOf = (what: string) => async (text: string) => parseName(text, what);

export const vmArgument = completes(
  "vm",
  Args.custom<string>({ parse: nameOf("VM") })({ required: true, description: "Name of the VM." }),
);

export const diskArgument = Args.string({ required: true, description: "Name of the disk." });

export const serviceArgument = completes(
  "service",
  Args.custom<string>({ parse: nameOf("service") })({ required: true, description: "Name of the service." }),
);

export const imageArgument = completes(
  "image",
  Args.custom<string>({ parse: async (text) => parseImageName(text) })({
    required: true,
    description: "Name of the image.",
  }),
);

export const taskArgument = completes(
  "task",
  Args.custom<string>({ parse: nameOf("task") })({ required: true, description: "Name of the task." }),
);

const plainNodeArgument = Args.custom<string>({ parse: nameOf("node") });
export const nodeArgument = ((options: never) =>
  completes("node", plainNodeArgument(options))) as unknown as typeof plainNodeArgument;

const aKey = Args.custom<string>({ parse: async (text) => parseKey(text) });
export const keyArgument = completes(
  "key",
  aKey({ required: true, description: "Key in the key-value store, for example /config/limits." }),
);

const plainNodeFlag = Flags.custom<string>({ helpValue: "NODE", parse: nameOf("node") });
export const nodeFlag = ((options: never) =>
  completes("node", plainNodeFlag(options))) as unknown as typeof plainNodeFlag;

export const indexFlag = Flags.custom<number>({
  helpValue: "INDEX",
  parse: async (text) => parseWholeNumber(text, "an index", 0, Number.MAX_SAFE_INTEGER),
});

/** Where a stream over several shards continues. The daemon checks its form. */
export const positionFlag = Flags.string({
  description: "With shards, in place of --since: continue from the `position` that --json has printed.",
  helpValue: "POSITION",
  exclusive: ["since"],
});

export const consistentFlag = Flags.boolean({
  description: "Read the latest committed state instead of the state that this daemon has applied.",
});

export const maxLagFlag = Flags.custom<number>({ parse: async (text) => Math.max(1, Math.round(parseDuration(text))) })(
  {
    description: "Read as with --consistent if the state of this daemon may be older than this.",
    helpValue: "DURATION",
  },
);

export const waitFlag = Flags.boolean({
  description: "Wait until the desired state is reached, with progress on stderr.",
  allowNo: true,
});

/** Flags that select a part of a log. */
export const logsFlags = {
  follow: Flags.boolean({ char: "f", description: "Continue with new output." }),
  tail: Flags.custom<number>({
    helpValue: "LINES",
    parse: async (text) => parseWholeNumber(text, "a number of lines", 1, 1_000_000),
  })({
    description: "Print only the last lines. [default: all]",
  }),
};

/** Flags that describe the program of a service or a task. */
export const programFlags = {
  env: Flags.string({
    char: "e",
    description: "Environment variable, as NAME=VALUE. Can be repeated.",
    helpValue: "KEY=VALUE",
    multiple: true,
    multipleNonGreedy: true,
    default: [] as never,
  }),
  cwd: Flags.string({ description: "Working directory. [default: a new directory]", helpValue: "DIRECTORY" }),
  cpus: Flags.custom<number>({
    helpValue: "N",
    parse: async (text) => parseWholeNumber(text, "a number of CPUs", 0, 255),
  })({
    description: "CPUs that are reserved on the worker. The program is not limited to them.",
    default: 0,
  }),
  memory: Flags.custom<number>({ helpValue: "SIZE", parse: async (text) => parseMebibytes(text, memoryBounds) })({
    description: "Memory that is reserved on the worker, in MiB. The program is not limited to it.",
    default: 64,
  }),
};

/**
 * Returns the words after the names, in the order in which they were typed. oclif's `argv` is unsuitable, because it is
 * sorted by the first occurrence of each word.
 */
export function wordsBehind(
  raw: readonly { readonly type: string; readonly input: string }[],
  names: number,
): readonly string[] {
  return raw
    .filter(({ type }) => type === "arg")
    .map(({ input }) => input)
    .slice(names);
}

/** Flags that say how to stop a guest. */
export const bootFlag = Flags.string({
  options: ["cdrom"],
  description:
    "Boot the CD of `vm set --cdrom`, or else the installer, instead of the disk. For this one start, neither a health check nor the boot deadline ends the guest.",
});

export const stopFlags = {
  force: Flags.boolean({ description: "End it at once, without asking the guest to shut down." }),
  grace: Flags.custom<number>({
    helpValue: "DURATION",
    parse: async (text) => parseDuration(text),
    exclusive: ["force"],
  })({
    description:
      "Time that the guest has to shut down before it is ended by force. [default: the --stop-timeout of the VM, else 10s]",
  }),
};
