/** The calls of the page about notifications. The fields have the names of the flags of `notify add`. */

import { UserError } from "../../base/errors.ts";
import { setNotifyTarget } from "../../client/monitoring/notify-target.ts";
import { defaultWaitMs } from "../../client/session/daemon-session.ts";
import { parseName } from "../../client/values/name.ts";
import { parseNotifyInterval } from "../../client/settings/notify-interval.ts";
import { targetRow } from "../views/target-rows.ts";
import { type Call, type CallParts, warningsOf } from "./call.ts";
import type { Fields } from "./fields.ts";
import type { Notice } from "../page-data.ts";
import { formatWarnings } from "../../client/monitoring/notify-warnings.ts";

const nameIn = (fields: Fields): string => parseName(fields.text("name"), "target");

async function setTarget({ fields, session, write }: CallParts): Promise<Notice> {
  const text = (name: string): string => fields.text(name).trim();
  const smtpUser = text("smtp-user");
  const smtpPassword = fields.text("password");
  if ((smtpUser === "") !== (smtpPassword === ""))
    throw new UserError("INVALID_ARGUMENT", "a login at the mail server needs a user name and a password", {
      next: "Fill in both fields, or neither.",
    });
  const { target } = await setNotifyTarget(
    { read: (...asked) => session.read(...asked), write },
    {
      name: nameIn(fields),
      expected: fields.expected,
      webhook: text("webhook"),
      format: text("format"),
      mailTo: text("mail")
        .split(/[\s,]+/)
        .filter(Boolean),
      mailFrom: text("from"),
      smtpServer: text("smtp"),
      smtpUser,
      smtpPassword,
      authorities: text("authorities"),
      everyMs: text("every") === "" ? 0 : parseNotifyInterval(text("every")),
    },
  );
  return warningsOf(formatWarnings(target === null ? [] : [target]));
}

export const notifyCalls: Readonly<Record<string, Call>> = {
  "Notify.Rows": {
    is: "read",
    run: async ({ session }) =>
      (await session.read((daemon, options) => daemon.cluster.listNotifyTargets({}, options))).targets.map(targetRow),
  },
  "Notify.Set": { is: "write", may: "admin", run: setTarget },
  "Notify.Test": {
    is: "once",
    may: "admin",
    run: ({ fields, session }) => {
      const asked = { name: nameIn(fields), expected: fields.expected };
      return session.once((daemon, options) => daemon.cluster.testNotifyTarget(asked, options), defaultWaitMs);
    },
  },
  "Notify.Remove": {
    is: "write",
    may: "admin",
    run: ({ fields, write }) => {
      fields.requireConfirmed("name");
      const name = nameIn(fields);
      return write((daemon, request, options) =>
        daemon.cluster.removeNotifyTarget({ request, name, expected: fields.expected }, options),
      );
    },
  },
};
