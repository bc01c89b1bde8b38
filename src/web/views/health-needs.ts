/** Findings of `cluster health` for the overview, except those about silent nodes, shards and trace checks. */

import type { WarningTopic } from "../../client/monitoring/health-warnings.ts";
import { peerState } from "../../client/cluster/cluster-wait.ts";
import type { Link, Need } from "../page-data.ts";
import { asSentence, bold, listed, say } from "../sentence.ts";
import { type ClusterState, membersOf, reachedNodes } from "./cluster-state.ts";
import { matchPhrase } from "../../core/state-machine/texts/phrase-match.ts";

const links: Readonly<Partial<Record<WarningTopic, Link>>> = {
  backups: { label: "Backups", href: "/backups" },
  images: { label: "Images", href: "/images" },
  notifications: { label: "Notifications", href: "/notifications" },
  maintenance: { label: "Maintenance", href: "/maintenance" },
};

/** `shownVms` have a row already, which also says that they lack their replica. */
export function healthNeeds(state: ClusterState, shownVms: readonly string[]): readonly Need[] {
  const names = membersOf(state).map(({ name }) => name);
  const warnings = (state.warnings ?? [])
    .filter(({ text, phrase = text }) => !shownVms.includes(matchPhrase(phrase, "without-failover")?.[1] ?? ""))
    .toSorted((a, b) => Number(b.topic === "backups") - Number(a.topic === "backups"))
    .map(({ topic, text }): Need => {
      const [, problem = text, advice = ""] = /^(.*?)[;.] (.*)$/s.exec(text) ?? [];
      const link = links[topic];
      return {
        tone: topic === "backups" ? "bad" : "wait",
        text: say`${asSentence(problem, names).replace(/\.$/, "")}`,
        advice: asSentence(advice),
        ...(link && { link }),
      };
    });
  return [...warnings, ...formingNeeds(state), ...levelNeeds(state)];
}

function formingNeeds(state: ClusterState): readonly Need[] {
  const [group] = state.own.groups;
  if (group === undefined) return [];
  const forming = reachedNodes(state)
    .map((node) => peerState(node, group, state.wantedVoters ?? 0))
    .filter((peer) => peer.state === "forming");
  const [first] = forming;
  if (first === undefined) return [];
  const who = bold(listed(forming.map(({ name }) => name)));
  const text = say`${who} ${forming.length === 1 ? "is" : "are"} still joining the cluster`;
  return [{ tone: "wait", text, advice: `${first.name}: ${first.lastError}.` }];
}

function levelNeeds({ own: { program, nextLevel } }: ClusterState): readonly Need[] {
  if (nextLevel === "") return [];
  const level = program?.level ?? 1;
  const advice = `\`blixard cluster upgrade\` says what level ${level + 1} waits for.`;
  return [{ tone: "", text: say`The cluster is at level ${level}, so the newest features are off`, advice }];
}
