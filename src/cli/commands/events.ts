import { Flags } from "@oclif/core";
import { indexFlag, positionFlag } from "../flags/arguments.ts";
import { periodFlags } from "../flags/period-flags.ts";
import { DaemonCommand } from "../session/command.ts";
import { parseName } from "../../client/values/name.ts";
import { writeEvents } from "../views/follow-view.ts";
import { writePeriod } from "../views/event-log-view.ts";
import { parsePeriod } from "../../client/values/period.ts";
import { UserError } from "../../base/errors.ts";

const kinds = [
  "access",
  "backup",
  "key",
  "cluster",
  "member",
  "leader",
  "token",
  "worker",
  "vm",
  "image",
  "service",
  "task",
  "trace",
  "user",
  "project",
  "network",
];

export default class Events extends DaemonCommand {
  static override summary = "Print the events of the cluster in order.";
  static override description =
    "Without a period, prints the latest 4,096 events. With --from or --to, it reads the history that voters keep, and names its gaps. A run of `cluster validate` is one line, except with --json. Only admins see source addresses. All nodes report the same events with the same indices, so you can continue at another node. With --json, prints one object for each line; an object with `progress` means that no event up to its index is missing. With shards, key-value requests (--kind key, --by) come from several logs: then continue from a position.";
  static override examples = [
    "<%= config.bin %> events",
    "<%= config.bin %> events --kind vm,worker --since 1204 --follow",
    "<%= config.bin %> events --by anna",
    "<%= config.bin %> events --from 2026-07-01 --to 2026-09-30",
  ];
  static override flags = {
    ...periodFlags,
    since: indexFlag({ description: "Print events after this index. [default: the latest 4,096]" }),
    position: positionFlag,
    follow: Flags.boolean({ char: "f", description: "Continue with new events." }),
    kind: Flags.custom<readonly string[]>({ parse: async (text) => parseKinds(text) })({
      description: `Only these kinds, with commas: ${kinds.join(", ")}.`,
      helpValue: "KINDS",
    }),
    by: Flags.custom<string>({ parse: async (text) => parseAuthor(text) })({
      description: "Only what this user has done; @local: administrators on the machines of the cluster.",
      helpValue: "USER",
    }),
    epoch: indexFlag({ description: "Epoch of the cluster to which the index belongs. Another epoch is refused." }),
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(Events);
    const { since, position = "", follow, kind: wanted = [], by = "", epoch = 0, json } = flags;
    if (flags.from !== undefined || flags.to !== undefined) {
      if (since !== undefined || position !== "" || follow || epoch !== 0)
        throw new UserError(
          "INVALID_ARGUMENT",
          "a period cannot be combined with --since, --position, --epoch or --follow",
          {
            next: "Give either --from and --to, or a position in the log.",
          },
        );
      const request = { ...parsePeriod(flags.from, flags.to, Date.now()), kinds: wanted, by };
      return writePeriod(
        this.daemon(flags).stream((daemon, options) => daemon.cluster.history(request, options)),
        json,
      );
    }
    await writeEvents(
      this.daemon(flags).stream((daemon, options) =>
        daemon.cluster.events({ since, position, follow, kinds: wanted, by, epoch }, options),
      ),
      json,
      Boolean(since) || position !== "",
      () => this.daemon(flags).nodeNames(),
      follow,
    );
  }
}

function parseAuthor(text: string): string {
  return text === "@local" ? text : parseName(text, "user");
}

function parseKinds(text: string): readonly string[] {
  const given = text.split(",").map((kind) => kind.trim());
  const unknown = given.find((kind) => !kinds.includes(kind));
  if (unknown === undefined) return given;
  throw new UserError("INVALID_ARGUMENT", `there are no events of kind ${JSON.stringify(unknown)}`, {
    next: `Give some of ${kinds.join(", ")}.`,
  });
}
