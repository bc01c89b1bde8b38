import { sentFileMib } from "../../../base/os/bounded-file.ts";
import { Flags } from "@oclif/core";
import { UserError } from "../../../base/errors.ts";
import { setNotifyTarget } from "../../../client/monitoring/notify-target.ts";
import { formatWarnings } from "../../../client/monitoring/notify-warnings.ts";
import { parseNotifyInterval } from "../../../client/settings/notify-interval.ts";
import { targetArgument } from "../../flags/target-argument.ts";
import { DaemonCommand } from "../../session/command.ts";
import { webhookFormats } from "../../../core/state-machine/model/cluster/webhook-format.ts";
import { readCertificateFile } from "../../../base/os/certificate-file.ts";
import { readTextFileSync } from "../../../base/os/text-file.ts";

export default class NotifyAdd extends DaemonCommand {
  static override summary = "Send notifications to a webhook or by mail.";
  static override description =
    "The cluster reports a lost quorum, failed workers, failovers, VMs that crash, stay unhealthy, are paused by their disk or lack their replica, failed backups, violations in the traces, and certificates near their end. Each is sent at least once, and again when it is over. For an existing NAME, the command replaces all settings.";
  static override examples = [
    "<%= config.bin %> notify add chat --webhook https://chat.example/hooks/SECRET",
    "<%= config.bin %> notify add phone --webhook https://push.example/alerts --format ntfy",
    "<%= config.bin %> notify add ops --mail ops@example.org --smtp smtp://mail.example:587 --smtp-user blixard --password-file password.txt",
  ];
  static override args = { name: targetArgument };
  static override flags = {
    webhook: Flags.string({
      description: "URL that gets each message by POST. Lists show only its server.",
      helpValue: "URL",
      exactlyOne: ["webhook", "mail"],
    }),
    format: Flags.string({
      description: "Body for the webhook. [default: as before at the same server, else by the address, else json]",
      options: webhookFormats,
      dependsOn: ["webhook"],
    }),
    mail: Flags.string({
      description: "Address of a recipient. Can be repeated.",
      helpValue: "ADDRESS",
      multiple: true,
      multipleNonGreedy: true,
    }),
    from: Flags.string({
      description: "Address of the sender. [default: the first recipient]",
      helpValue: "ADDRESS",
      dependsOn: ["mail"],
    }),
    smtp: Flags.string({
      description: "Mail server: smtp://HOST:PORT, or smtps://HOST:PORT. [default: port 25 on the leader's machine]",
      helpValue: "URL",
      dependsOn: ["mail"],
    }),
    "smtp-user": Flags.string({
      description: "User name at the mail server, which must then offer TLS with a trusted certificate.",
      helpValue: "NAME",
      dependsOn: ["mail", "password-file"],
    }),
    "password-file": Flags.string({
      description: "File with the password of this user.",
      helpValue: "FILE",
      dependsOn: ["smtp-user"],
    }),
    "ca-file": Flags.string({
      description: "Require TLS, and trust only the authority or the server certificate in this file, in PEM or DER.",
      helpValue: "FILE",
    }),
    every: Flags.custom<number>({ parse: async (text) => parseNotifyInterval(text) })({
      description: "Shortest time between two messages, from 1s to 24h. [default: 1m]",
      helpValue: "DURATION",
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(NotifyAdd);
    const { name } = args;
    const { webhook, mail: mailTo, from: mailFrom, smtp: smtpServer, "smtp-user": smtpUser, every: everyMs } = flags;
    const smtpPassword = flags["password-file"] === undefined ? "" : passwordIn(flags["password-file"]);
    // An empty file must be refused like any other without a certificate.
    const authorities = flags["ca-file"] === undefined ? "" : `${readCertificateFile(flags["ca-file"])}\n`;
    const mail = { mailTo, mailFrom, smtpServer, smtpUser, smtpPassword };
    const settings = { name, webhook, format: flags.format, ...mail, authorities, everyMs };
    const { index, changed, target, replaced } = await setNotifyTarget(this.daemon(flags), settings);
    const format = target?.format ?? "";
    const inFormat = format === "" || format === "json" ? "" : `, in the format ${format}`;
    const warnings = formatWarnings(target === null ? [] : [target]).map((text) => `warning: ${text}`);
    if (replaced !== null)
      warnings.unshift(
        `warning: the target ${name} existed (${replaced.kind}: ${replaced.destination}), and all its settings were replaced`,
      );
    await this.print(flags, {
      json: { name, changed, index, format },
      text: () => `notification target ${name} ${changed ? "set" : "is unchanged"}${inFormat}`,
      notes: [...warnings, `try it with \`blixard notify test ${name}\``],
    });
  }
}

function passwordIn(file: string): string {
  const [password = "", ...more] = readTextFileSync(file, sentFileMib)
    .replace(/[\r\n]+$/, "")
    .split("\n");
  if (password !== "" && more.length === 0) return password;
  throw new UserError("INVALID_ARGUMENT", `${file} must contain one line with a password`, {
    next: "Correct the file.",
  });
}
