/** On the leader: keeps the number of voters, replaces those that fail, and prefers one in the wanted region. */

import { ownCommitMs } from "../../base/time-limits.ts";
import { preferredRegionOf, regionOf } from "../../core/state-machine/decisions/cluster/region.ts";
import { type VoterSetting, voterSettingOf, wantedVoters } from "../../core/state-machine/state/query.ts";
import type { HasAnswered } from "../../core/raft/change-guard.ts";
import { isVoter, members } from "../../core/raft/configuration.ts";
import { lagOf } from "../../core/raft/learner-rotation.ts";
import type { NodeId } from "../../core/raft/message.ts";
import { committedConfiguration, configurationInForce } from "../../core/raft/state.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import type { Ports } from "../host/daemon-ports.ts";
import { oneTimeEnvelope } from "../requests/one-time-envelope.ts";
import type { Requests } from "../requests/requests.ts";
import { callRoll } from "./roll-call.ts";
import {
  type VoterChange,
  type VoterOptions,
  heardWithinMs,
  nextPreferred,
  nextVoterChange,
  zoneOf,
} from "../../core/loops/voter-plan.ts";

export interface VoterKeepingOptions extends Ports<"groupMember" | "requests" | "dialNode" | "log"> {
  readonly self: { readonly id: NodeId };
}

const changeTexts = { promote: "promoted to voter", demote: "made a learner", prefer: "preferred as leader" } as const;

export class VoterKeeping {
  readonly #options: VoterKeepingOptions;
  #isBusy = false;

  constructor(options: VoterKeepingOptions) {
    this.#options = options;
  }

  /** Runs periodically. A change that fails is planned again at the next call. */
  maintain(): void {
    const { groupMember, log } = this.#options;
    if (this.#isBusy || groupMember.raft.role !== "Leader") return;
    const change = this.#next();
    if (change === null) return;
    this.#isBusy = true;
    this.#carryOut(change)
      .catch((error: unknown) => log.debug("voters not changed yet", { member: change.id, error: String(error) }))
      .finally(() => {
        this.#isBusy = false;
      });
  }

  async #carryOut(change: VoterChange): Promise<void> {
    const { groupMember, requests, log } = this.#options;
    const { configuration } = committedConfiguration(groupMember.raft);
    const { length } = configuration.voters;
    // A replacement temporarily adds a voter, so record the wanted count first. An older cluster keeps its count.
    if (change.kind !== "prefer" && hasEnoughVoters(groupMember) && voterSettingOf(groupMember.state) === null)
      return setVoters(requests, { count: length, isHeld: false }, ownCommitMs);
    if (!(await this.#isConfirmed(change))) return;
    await requests.change(change, ownCommitMs);
    const name = members(configuration).find(({ id }) => id === change.id)?.name;
    log.info(changeTexts[change.kind], { member: change.id, name });
  }

  /** Confirms the change with a roll call and a second plan, because a member that has just died still looks alive. */
  async #isConfirmed(change: VoterChange): Promise<boolean> {
    const { raft } = this.#options.groupMember;
    const { voters } = configurationInForce(raft).configuration;
    const needed = change.kind === "demote" ? voters.map(({ id }) => id) : [change.id];
    const awaited = needed.filter((id) => this.#silentMs(id) < heardWithinMs);
    const missing = (hasAnswered: HasAnswered): NodeId | null => awaited.find((id) => !hasAnswered(id)) ?? null;
    if ((await callRoll(this.#options, heardWithinMs, missing)) !== null || raft.role !== "Leader") return false;
    const planned = this.#next();
    return planned?.kind === change.kind && planned.id === change.id;
  }

  #silentMs(id: NodeId): number {
    const { groupMember, requests } = this.#options;
    const progress = groupMember.raft.progress.get(id);
    return progress === undefined ? 0 : requests.clock() - progress.heardMs;
  }

  #next(): VoterChange | null {
    const { self, groupMember } = this.#options;
    const { raft, state } = groupMember;
    const { configuration, index } = configurationInForce(raft);
    if (index > raft.commitIndex || !isVoter(configuration, self.id)) return null;
    const options: VoterOptions = {
      configuration,
      self: self.id,
      ...wantedVoters(state),
      silentMs: (id) => this.#silentMs(id),
      hasCaughtUp: (id) => lagOf(raft, id) <= raft.options.maxPromoteLag,
      zoneOf: (id) => zoneOf(state, id),
    };
    const region = preferredRegionOf(state);
    const preferred = region === "" ? null : nextPreferred(options, (id) => regionOf(state, id) === region);
    return nextVoterChange(options) ?? (preferred === null ? null : { kind: "prefer", id: preferred });
  }
}

/** Sets how many members vote. */
export async function setVoters(requests: Requests, setting: VoterSetting, timeoutMs: number): Promise<void> {
  await requests.execute(oneTimeEnvelope({ kind: "voters-set", ...setting }), timeoutMs);
}

/** Returns true if another learner would not be promoted now. */
export function hasEnoughVoters({ raft, state }: GroupMember): boolean {
  const { voters } = committedConfiguration(raft).configuration;
  return voters.length >= wantedVoters(state).count;
}
