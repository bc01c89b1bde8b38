/** The format that a target gets. Nothing is sent to these addresses (row X7). */

import { expect, test } from "vitest";
import { formatWarnings } from "../../../../src/client/monitoring/notify-warnings.ts";
import { notifyLevel, targetOptionLevel } from "../../../../src/core/state-machine/model/level.ts";
import { settingsOf, targetViews } from "../../../../src/daemon/services/monitoring/notify-service.ts";
import type { SetNotifyTargetRequest } from "../../../../src/transport/messages.generated.ts";
import { StateLog, name } from "../../core/state-machine/state-log.ts";

const discord = "https://discord.com/api/webhooks/1/a-B_c";
const teams = "https://a.b.environment.api.powerplatform.com:443/powerautomate/automations/direct/workflows/1?sig=a";
const noMail = { mailTo: [], mailFrom: "", smtpServer: "", smtpUser: "", smtpPassword: "" };

/** Returns the format that the target then has. */
function add(log: StateLog, webhook: string, more: Partial<SetNotifyTargetRequest> = {}): string {
  const asked = {
    request: null,
    expected: null,
    name: "ops",
    webhook,
    ...noMail,
    format: "",
    authorities: "",
    everyMs: 0,
    ...more,
  };
  log.accept({ kind: "notify-set", name: name("ops"), settings: settingsOf(log.state, asked) });
  return targetViews(log.state)[0]!.format;
}

test.each([
  ["https://hooks.slack.com/services/T/B/x", "slack"],
  ["https://hooks.slack.com/triggers/T/1/x", "json"],
  [teams, "teams"],
  ["https://prod-1.westeurope.logic.azure.com:443/workflows/1/triggers/manual/paths/invoke?sig=a", "teams"],
  ["https://firm.webhook.office.com/webhookb2/a", "teams"],
  [discord, "discord"],
  ["https://discordapp.com/api/v10/webhooks/1/a?thread_id=2", "discord"],
  [`${discord}/slack`, "json"],
  ["https://ntfy.sh/alerts", "ntfy"],
  ["https://:token@ntfy.example.org/alerts?priority=5", "ntfy"],
  ["https://push.example.org/gotify/message?token=a", "gotify"],
  ["https://example.org/message", "json"],
  ["https://discord.com.example.org/api/webhooks/1/a", "json"],
  ["https://example.org/a.logic.azure.com/", "json"],
])("a new target at %s gets %s", (webhook, format) => {
  expect(add(StateLog.started(targetOptionLevel), webhook)).toBe(format);
});

test("a target of a former level keeps its body, with a warning, until a format is given", () => {
  const log = StateLog.started(notifyLevel);
  const settings = { webhook: teams, everyMs: 1_000 };
  log.accept({ kind: "notify-set", name: name("ops"), settings });
  for (const later of [{ format: "teams" }, { authorities: ["a"] }] as const)
    expect(log.refuse({ kind: "notify-set", name: name("ops"), settings: { ...settings, ...later } })).toMatch(
      /unknown/,
    );
  log.accept({ kind: "cluster-level", level: targetOptionLevel });
  expect([add(log, teams, { everyMs: 5_000 }), add(log, `${teams}-renewed`)]).toEqual(["json", "json"]);
  expect(formatWarnings(targetViews(log.state))).toEqual([expect.stringContaining("its address is one of teams")]);
  expect([add(log, teams, { format: "teams" }), add(log, teams)]).toEqual(["teams", "teams"]);
  expect(formatWarnings(targetViews(log.state))).toEqual([]);
  expect([add(log, discord), add(log, discord, { format: "json" })]).toEqual(["discord", "json"]);
});

test("an unknown format, and a format for mail, are refused", () => {
  const log = StateLog.started(targetOptionLevel);
  expect(() => add(log, discord, { format: "irc" })).toThrow('"irc" is not a known format');
  expect(() => add(log, "", { mailTo: ["a@b"], format: "slack" })).toThrow("only a webhook has a format");
});
