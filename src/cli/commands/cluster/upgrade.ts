import { Flags } from "@oclif/core";
import { DaemonCommand } from "../../session/command.ts";
import { surveyNodes } from "../../../client/cluster/node-survey.ts";
import {
  type LevelAnswer,
  levelHeld,
  levelRaised,
  upgradeStatus,
  withCheckNote,
} from "../../views/cluster/upgrade-view.ts";
import type { Answer } from "../../terminal/answer.ts";
import { killedGuestNotes, killedGuests } from "../../work/vms/killed-guests.ts";
import { stopTimeoutAdvice } from "../../work/vms/stop-grace.ts";
import { fallBack } from "../../../base/os/expected-errors.ts";

export default class ClusterUpgrade extends DaemonCommand {
  static override summary = "Show the version of each member, and which one to upgrade next.";
  static override description =
    "Upgrade one member at a time: stop it with `node stop --safely`, install the new version, and start it. KNOWS shows the levels that a version supports.";
  static override examples = [
    "<%= config.bin %> cluster upgrade",
    "<%= config.bin %> cluster upgrade --finish --without n4",
  ];
  static override flags = {
    finish: Flags.boolean({
      description:
        "Raise the level of the cluster immediately. There is no way back to a version that does not support it.",
      exclusive: ["hold"],
    }),
    hold: Flags.boolean({ description: "Do not raise the level before --finish asks for it." }),
    without: Flags.string({
      description: "With --finish: a member that may be offline, by name or id. Can be repeated.",
      multiple: true,
      dependsOn: ["finish"],
      helpValue: "NODE",
    }),
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(ClusterUpgrade);
    const { finish, hold, without = [] } = flags;
    const daemon = this.daemon(flags).acceptingAnyRelease();
    const isCheckOn = () =>
      daemon.read(async (client, options) => (await client.cluster.clusterStatus({}, options)).checkOn);
    // The advice needs the list of VMs. If that cannot be read, show the members without it.
    const withAdvice = async (answer: LevelAnswer): Promise<Answer> => {
      const stopNotes = await stopTimeoutAdvice(daemon).catch(fallBack([], "UserError"));
      const guests = await killedGuests(daemon).catch(fallBack(null, "UserError"));
      const killNotes = guests === null ? [] : killedGuestNotes(guests, answer.json.level);
      const onLeaseLoss = guests && { killed: guests.killed, unknown: guests.unknown };
      return {
        ...answer,
        json: { ...answer.json, onLeaseLoss },
        notes: [...(answer.notes ?? []), ...stopNotes, ...killNotes],
      };
    };
    if (!finish && !hold) {
      const status = upgradeStatus(await daemon.read(surveyNodes));
      return this.print(flags, await withAdvice(withCheckNote(status, await isCheckOn())));
    }
    const { level } = await daemon.once((client, options) => client.cluster.raiseLevel({ without, hold }, options));
    if (hold) return this.print(flags, levelHeld(level));
    // The level is raised, so the command must not fail for the sake of a note.
    const checkOn = await isCheckOn().catch(fallBack(true, "UserError"));
    return this.print(flags, await withAdvice(withCheckNote(levelRaised(level), checkOn)));
  }
}
