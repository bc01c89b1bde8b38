import { setTimeout as delay } from "node:timers/promises";
import { Flags } from "@oclif/core";
import { ListCommand } from "../session/list-command.ts";
import { isBusy } from "../../client/cluster/shard-health.ts";
import { type Sample, type TopOrder, top } from "../views/vms/top-view.ts";
import { quickSurveyMs, surveyNodes } from "../../client/cluster/node-survey.ts";

const orders = ["cpu", "memory", "name"] as const satisfies readonly TopOrder[];
const sampledForMs = 1_000;

export default class Top extends ListCommand {
  static override summary = "Show the CPU and memory use of machines and VMs.";
  static override description =
    "CPU is the part of the machine's processors that was busy, and for a VM the part of one processor. MEMORY of a VM is that of its processes. RESERVED is what VMs may use. At a terminal, the figures are refreshed every two seconds until Ctrl-C.";
  static override examples = ["<%= config.bin %> top", "<%= config.bin %> top --sort memory --json"];
  static override flags = {
    sort: Flags.option({ options: orders, default: "cpu" as const })({ description: "Order of the VMs." }),
    once: Flags.boolean({ description: "Print the figures once, also at a terminal." }),
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(Top);
    const daemon = this.daemon(flags);
    const watch = !flags.once && !flags.json && process.stdout.isTTY;
    // The timeout starts short, so that a dead member does not delay each refresh. It doubles if a member is busy.
    let mostMs = watch ? quickSurveyMs : Infinity;
    const sample = async (): Promise<Sample> => {
      const nodes = await daemon.read((client, options) => surveyNodes(client, options, { withUse: true, mostMs }));
      if (nodes.some(({ id }) => isBusy(nodes, id))) mostMs *= 2;
      return { timeMs: performance.now(), nodes };
    };
    let before = await sample();
    await delay(sampledForMs);
    await this.show({ ...flags, watch }, async () => {
      const after = await sample();
      const { workers } = await daemon.read((client, options) => client.worker.list({}, options));
      const answer = top(before, after, workers, flags.sort);
      before = after;
      return answer;
    });
  }
}
