/** `vm plan` as an answer: what a create would do, and the reason against each other worker. */

import type { Plan, PlannedWorker } from "../../../core/state-machine/decisions/placement/plan.ts";
import type { VmPlanResponse } from "../../../transport/messages.generated.ts";
import { adviceFor } from "../../session/advice.ts";
import type { Answer } from "../../terminal/answer.ts";
import { freshnessJson } from "../freshness.ts";
import type { Tone } from "../../terminal/paint.ts";
import { formatMebibytes } from "../../../client/values/size.ts";
import { renderTable } from "../table.ts";
import { inStandardWords } from "../../../core/state-machine/texts/phrase-match.ts";

const tones: Readonly<Record<PlannedWorker["verdict"], Tone>> = {
  chosen: "good",
  alternative: "quiet",
  rejected: "bad",
};

/** Shows the plan, and whether the cluster has capacity for the VM. */
export function vmPlanned(
  name: string,
  { plan: json, freshness }: VmPlanResponse,
): { readonly answer: Answer; readonly fits: boolean } {
  const plan = JSON.parse(json) as Plan;
  const chosen = plan.workers.find(({ verdict }) => verdict === "chosen");
  const makeWay = plan.preempts.map(({ vm, priority }) => `${vm} (priority ${priority})`).join(", ");
  const head =
    chosen !== undefined && makeWay !== ""
      ? `VM ${name} would go to ${chosen.name} by ${plan.strategy} and preempt ${makeWay}`
      : chosen === undefined
        ? `VM ${name} would be refused: ${plan.refusal?.code ?? ""}`
        : `VM ${name} would go to ${chosen.name} by ${plan.strategy}, and nothing else would change`;
  const why =
    plan.refusal === null || plan.workers.some(({ verdict }) => verdict === "rejected")
      ? []
      : [inStandardWords(plan.refusal.message, plan.refusal.phrase)];
  const advice = adviceFor(plan.refusal?.message ?? "", plan.refusal?.phrase);
  return {
    fits: plan.fits,
    answer: {
      json: { name, ...plan, freshness: freshnessJson(freshness) },
      notes: advice === undefined ? [] : [advice],
      text: (paint) => [head, ...why, ...(plan.workers.length === 0 ? [] : [tableOf(plan.workers, paint)])].join("\n"),
    },
  };
}

function tableOf(workers: readonly PlannedWorker[], paint: Parameters<Answer["text"]>[0]): string {
  return renderTable<PlannedWorker>(
    [
      { heading: "WORKER", cell: ({ name }) => name },
      { heading: "VERDICT", cell: ({ verdict }) => ({ text: verdict, tone: tones[verdict] }) },
      { heading: "FREE AFTER", cell: ({ score }) => (score === null ? null : formatMebibytes(score)), right: true },
      { heading: "WHY", cell: ({ reason, reasonPhrase }) => inStandardWords(reason, reasonPhrase) },
    ],
    workers,
    paint,
  );
}
