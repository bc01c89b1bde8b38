import { Flags } from "@oclif/core";
import { requireShown } from "../../views/hidden-fields.ts";
import { DaemonCommand } from "../../session/command.ts";
import type { DaemonSession } from "../../../client/session/daemon-session.ts";
import {
  checksOf,
  checksShown,
  checkSwitched,
  type MemberCheck,
  violationAcknowledged,
} from "../../views/check-view.ts";
import { surveyNodes } from "../../../client/cluster/node-survey.ts";
import { exitStatus } from "../../../base/errors.ts";
import type { Acknowledgement } from "../../../transport/messages.generated.ts";

export default class ClusterVerify extends DaemonCommand {
  static override summary = "Show the continuous verification of the traces, or switch it on or off.";
  static override description =
    "In a new cluster, one member checks the traces of all against the specification while they are written. If it fails, another one continues. The exit status is 8 if a check has found a violation that is not acknowledged.";
  static override examples = [
    "<%= config.bin %> cluster verify",
    "<%= config.bin %> cluster verify --off",
    '<%= config.bin %> cluster verify --acknowledge "n3 was cut off, not powered off"',
  ];
  static override flags = {
    on: Flags.boolean({
      description: "Let the members check. They continue at the last checkpoint.",
      exclusive: ["off"],
    }),
    off: Flags.boolean({ description: "End the check, except on nodes that were started with --verify." }),
    acknowledge: Flags.string({
      description:
        "Let the check continue after the violation that it has found. The evidence is kept, and the cluster records this text with your name.",
      helpValue: "TEXT",
      exclusive: ["on", "off"],
    }),
  };

  override async run(): Promise<number> {
    const { flags } = await this.parse(ClusterVerify);
    const daemon = this.daemon(flags);
    if (flags.on || flags.off) {
      const on = !flags.off;
      const { changed } = await daemon.write((node, request, call) => node.cluster.setCheck({ request, on }, call));
      await this.print(flags, checkSwitched(on, changed));
      return exitStatus.ok;
    }
    const status = await daemon.read((node, call) => node.cluster.clusterStatus({}, call));
    requireShown(status, "acknowledgements", "the check of traces");
    const { checkOn: on, acknowledgements } = status;
    const members = await daemon.read((node, call) => surveyNodes(node, call));
    const nameOf = (node: string): string => members.find(({ id }) => id === node)?.name ?? node;
    const checks = checksOf(members);
    const { acknowledge: text } = flags;
    if (text !== undefined) {
      const acknowledgement = await acknowledge(daemon, text, checks);
      await this.print(flags, violationAcknowledged(acknowledgement, checks, nameOf));
      return exitStatus.ok;
    }
    await this.print(flags, checksShown({ on, acknowledgements }, checks, nameOf));
    return checks.some(({ state }) => state === "violation") ? exitStatus.verificationFailed : exitStatus.ok;
  }
}

/** Resolves when no member shows the acknowledged violations any more. */
async function acknowledge(
  daemon: DaemonSession,
  text: string,
  checks: readonly MemberCheck[],
): Promise<Acknowledgement> {
  const lines = checks.flatMap(({ violation }) => violation ?? []);
  const acknowledgement = await daemon.write((node, request, call) =>
    node.cluster.acknowledgeViolation({ request, text, lines }, call),
  );
  const isStopped = ({ violation }: MemberCheck): boolean =>
    acknowledgement.lines.some(({ node, seq }) => node === violation?.node && seq === violation.seq);
  await daemon.wait<null>(
    async (node, call) => {
      const stopped = checksOf(await surveyNodes(node, call)).find(isStopped);
      return stopped ? { done: false, state: `${stopped.member} shows the violation` } : { done: true, value: null };
    },
    "the check to continue",
    "The acknowledgement is recorded. `blixard cluster verify` shows the check.",
  );
  return acknowledgement;
}
