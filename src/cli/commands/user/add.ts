import { projectsFlag, roleFlag, ttlFlag, userArgument } from "../../flags/user-flags.ts";
import { ttlSecondsOf } from "../../../client/logins/token-lifetime.ts";
import { Flags } from "@oclif/core";
import { DaemonCommand } from "../../session/command.ts";
import { defaultRequestMs } from "../../../client/session/daemon-session.ts";
import { scrapeDirectory, userToken } from "../../views/logins/user-view.ts";
import { prepareScrapeDirectory, writeScrapeDirectory } from "../../../client/monitoring/scrape-directory.ts";

export default class UserAdd extends DaemonCommand {
  static override summary = "Add a user, and create a token to log in once.";
  static override description =
    "Prints only the token on stdout. It cannot be shown again. Send it to the user, who runs `blixard login` with it. A viewer reads, an operator also changes VMs, services, tasks and the key-value store, and an admin may do everything. With --project, a viewer or an operator has only the VMs of some projects. With --out the user is a program, which needs no token: the directory gets its TLS key and the configuration with which Prometheus reads the metrics of all nodes.";
  static override examples = [
    "<%= config.bin %> user add anna --role operator",
    "<%= config.bin %> user add ben --role operator --project shop --project blog",
    "<%= config.bin %> user add ci --role viewer --ttl 10m",
    "<%= config.bin %> user add prometheus --role viewer --out ./prometheus",
  ];
  static override args = { name: userArgument };
  static override flags = {
    role: roleFlag,
    project: projectsFlag,
    ttl: ttlFlag,
    out: Flags.string({
      description: "Write a TLS key, a certificate and the configuration for Prometheus to this directory.",
      helpValue: "DIR",
      exclusive: ["project"],
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(UserAdd);
    const { name } = args;
    const { role, project: projects } = flags;
    const ttlSeconds = ttlSecondsOf(flags);
    const directory = flags.out === undefined ? null : prepareScrapeDirectory(flags.out);
    const session = this.daemon(flags);
    const made = await session.write((daemon, request, options) =>
      daemon.cluster.addUser({ request, name, role, projects, ttlSeconds }, options),
    );
    if (directory === null) return this.print(flags, userToken(name, made));
    const { timeout = defaultRequestMs } = flags;
    const written = await writeScrapeDirectory(directory, session.address, made.token, timeout);
    await this.print(flags, scrapeDirectory(name, written));
  }
}
