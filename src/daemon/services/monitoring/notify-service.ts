/** Handlers for the targets of notifications. */

import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { UserError } from "../../../base/errors.ts";
import type { WorkerAnswered } from "../../../core/state-machine/model/commands.ts";
import type {
  NotifyCommand,
  TargetRecord,
  TargetSettings,
} from "../../../core/state-machine/model/cluster/incident-record.ts";
import { mostAuthorities } from "../../../core/state-machine/model/cluster/incident-record.ts";
import { parseName } from "../../../core/state-machine/model/names.ts";
import { changesAfter } from "../../../core/state-machine/state/incidents.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { defaultFormat, formatOfAddress } from "../../../monitoring/notify/format-choice.ts";
import { messageOf, testMessage } from "../../../monitoring/notify/message.ts";
import {
  checkTarget,
  destinationOf,
  parseAuthorities,
  parseFormat,
} from "../../../monitoring/notify/target-settings.ts";
import type { NotifyTargetView, SetNotifyTargetRequest } from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import type { DaemonConfig } from "../../host/config.ts";
import { deliverBy } from "../../host/notify-process.ts";
import { recorded } from "../logins/access-record.ts";
import {
  type Asked,
  executeAsked,
  readAs,
  requireCluster,
  requireVersion,
  type ServiceParts,
} from "../service-parts.ts";
import { versionOf } from "../../../core/state-machine/state/versions.ts";

export type NotifyHandlers = Pick<
  ServiceHandlers["cluster"],
  "setNotifyTarget" | "removeNotifyTarget" | "testNotifyTarget" | "listNotifyTargets"
>;

export interface NotifyParts extends ServiceParts {
  readonly config: Pick<DaemonConfig, "notifyCommand" | "name">;
  readonly epoch: () => number;
}

const mostListed = 500;

export function notifyHandlers(parts: NotifyParts): NotifyHandlers {
  const { groupMember, config } = parts;
  const nameOf = ({ name }: { readonly name: string }) => parseName(name, "target name");
  const execute = async (asked: Asked, command: NotifyCommand, context: CallContext) => {
    requireCluster(parts);
    const { index, value } = await executeAsked<WorkerAnswered>(parts, asked, command, context);
    return { index, changed: value.changed };
  };
  return {
    async setNotifyTarget(asked, context) {
      const name = nameOf(asked);
      // The default format depends on the present settings.
      await readAs(parts, { consistent: true }, context);
      const settings = settingsOf(groupMember.state, asked);
      const before = groupMember.state.targets.get(name)?.settings;
      const answer = await execute(asked, { kind: "notify-set", name, settings }, context);
      // A repeated request finds the settings of its first attempt.
      const isReplaced = before !== undefined && !isDeepStrictEqual(before, settings);
      return {
        ...answer,
        target: settingsView(name, settings),
        replaced: isReplaced ? settingsView(name, before) : null,
      };
    },
    removeNotifyTarget: async (asked, context) =>
      execute(asked, { kind: "notify-remove", name: nameOf(asked) }, context),
    async testNotifyTarget(asked, context) {
      await readAs(parts, { consistent: true }, context);
      const name = nameOf(asked);
      requireVersion(parts, "notification target", name, asked);
      const settings = groupMember.state.targets.get(name)?.settings;
      if (settings === undefined)
        throw new UserError("NOT_FOUND", `there is no notification target ${name}`, {
          next: "See `blixard notify list`.",
        });
      return recorded(parts, context, { what: "notify-test", subject: name }, async () => {
        const message = testMessage(parts.clusterId(), config.name, randomUUID(), Date.now());
        const { failure } = await deliverBy(config.notifyCommand, { settings, message });
        if (failure === null) return { nodeName: config.name };
        throw new UserError("FAILED", `${config.name} could not notify ${destinationOf(settings)}: ${failure}`, {
          next: `Correct the target with \`blixard notify add ${name}\`. Every voter must be able to reach it.`,
        });
      });
    },
    async listNotifyTargets({ read }, context) {
      const freshness = await readAs(parts, read, context);
      const open = changesAfter(groupMember.state, 0).filter(({ incident }) => incident.over === undefined);
      const { notices = [] } = open.length === 0 ? {} : messageOf("", parts.epoch(), open.slice(0, mostListed));
      return { freshness, targets: targetViews(groupMember.state), incidents: notices, incidentCount: open.length };
    },
  };
}

export function settingsOf(state: ReplicatedState, asked: SetNotifyTargetRequest): TargetSettings {
  const { webhook, mailTo: to, mailFrom, smtpServer, smtpUser: user, smtpPassword: password, everyMs } = asked;
  const mail = { to, from: mailFrom || (to[0] ?? ""), server: smtpServer || "smtp://127.0.0.1:25" };
  const settings = {
    ...(webhook !== "" && { webhook }),
    ...(to.length > 0 && { mail: { ...mail, ...(user !== "" && { login: { user, password } }) } }),
    ...(asked.authorities !== "" && { authorities: parseAuthorities(asked.authorities, mostAuthorities) }),
    everyMs: everyMs || 60_000,
  };
  checkTarget(settings);
  const usual = webhook !== "" ? defaultFormat(webhook, state.targets.get(asked.name)?.settings) : "json";
  const format = asked.format === "" ? usual : parseFormat(asked.format, settings);
  return format === "json" ? settings : { ...settings, format };
}

function settingsView(
  name: string,
  settings: TargetSettings,
): Omit<NotifyTargetView, "unsent" | "failure" | "version"> {
  const { webhook, format, everyMs, authorities } = settings;
  return {
    name,
    kind: webhook === undefined ? "mail" : "webhook",
    destination: destinationOf(settings),
    everyMs,
    format: webhook === undefined ? "" : (format ?? "json"),
    suggestedFormat: webhook === undefined || format !== undefined ? "" : (formatOfAddress(webhook) ?? ""),
    hasAuthorities: authorities !== undefined,
  };
}

/** The views never contain a secret. */
export function targetViews(state: ReplicatedState): readonly NotifyTargetView[] {
  const changes = changesAfter(state, 0);
  return state.targets.keys().map((name) => {
    const { settings, sentIndex, failure = "" } = state.targets.get(name) as TargetRecord;
    const unsent = changes.filter(({ index }) => index > sentIndex).length;
    return {
      ...settingsView(name, settings),
      unsent,
      failure,
      version: versionOf(state, "notification target", name) ?? "",
    };
  });
}
