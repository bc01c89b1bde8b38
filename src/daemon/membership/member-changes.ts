/**
 * Changes of members other than joining: removal, replacement, promotion, addresses and the preferred leader
 * (rows M6, M8, M11).
 */

import { UserError } from "../../base/errors.ts";
import type { Command } from "../../core/state-machine/model/commands.ts";
import { getWorker, wantedVoters } from "../../core/state-machine/state/query.ts";
import type { AddressChange, Configuration, Member, ConfigurationChange } from "../../core/raft/configuration.ts";
import { isJoint, isMember, members, staysVoter } from "../../core/raft/configuration.ts";
import type { NodeId } from "../../core/raft/message.ts";
import { nextConfiguration } from "../../core/raft/next-configuration.ts";
import { committedConfiguration, configurationInForce } from "../../core/raft/state.ts";
import type { PlacedConfiguration } from "../../core/raft/configuration.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import type { Clock } from "../../core/loops/ports.ts";
import type { DialNode } from "../host/connections.ts";
import { refuseOccupied, requireFailed } from "./occupied-worker.ts";
import type { Requests } from "../requests/requests.ts";
import { oneTimeEnvelope } from "../requests/one-time-envelope.ts";
import { hasEnoughVoters, setVoters } from "./voter-keeping.ts";
import { leaveShards } from "./shard-leaving.ts";
import { silentVoters } from "../../core/raft/change-guard.ts";
import { guardCopies } from "./guarded-copies.ts";
import { callRoll } from "./roll-call.ts";
import type { TraceArchive } from "../traces/trace-archive.ts";

export interface MemberChangesOptions {
  readonly self: NodeId;
  readonly groupMember: GroupMember;
  readonly requests: Requests;
  readonly dialNode: DialNode;
  readonly clock: Clock;
  /** Returns the member with this id or name. */
  readonly resolve: (node: string) => Member;
}

/** A committed change. If it is not `complete`, the current or next leader completes it. */
export interface Changed {
  readonly index: number;
  readonly complete: boolean;
}

type Replacement = Extract<ConfigurationChange, { kind: "replace" }>;

type Archive = Pick<TraceArchive, "beforeRemoval" | "afterRemoval">;

const pauseMs = 100;

export class MemberChanges {
  readonly #options: MemberChangesOptions;
  /** Tells the calls that remove this node, which the others no longer answer, that it is removed. */
  noteOwnRemoval: (index: number) => void = () => {};
  readonly #ownRemoval = new Promise<Changed>((done) => {
    this.noteOwnRemoval = (index) => done({ index, complete: true });
  });
  #hasLeft = false;

  constructor(options: MemberChangesOptions) {
    this.#options = options;
  }

  /** True after a call has removed this node. Its daemon is about to end. */
  get hasLeft(): boolean {
    return this.#hasLeft;
  }

  async #leave(change: Promise<Changed>): Promise<Changed> {
    const changed = await Promise.race([change, this.#ownRemoval]);
    this.#hasLeft = true;
    return changed;
  }

  /**
   * Replaces several members at once: removes `leaving`, and lets the learners `entering` vote. Waits until these have
   * caught up and the change is complete. If a name is wrong, a leaving member still has VMs, or a guard objects,
   * it throws before anything is changed.
   */
  async replace(
    leaving: readonly string[],
    entering: readonly string[],
    timeoutMs: number,
    archive?: Archive,
  ): Promise<Changed> {
    const { requests, self } = this.#options;
    const deadline = this.#options.clock() + timeoutMs;
    await requests.linearize(timeoutMs);
    const change = this.#replacement(leaving, entering);
    let begun = isUnderWay(this.#inForce.configuration, change);
    if (!begun) {
      this.#check(change);
      await archive?.beforeRemoval(change.leaving, change.entering, deadline - this.#options.clock());
      // The state may have changed meanwhile.
      this.#check(change);
      await this.#guardQuorum(change, deadline);
      await this.#guardCopies(change.leaving, deadline);
      await leaveShards(this.#options, change.leaving.map(this.#options.resolve), deadline);
    }
    const replacement = this.#until(deadline, async (left) => {
      const { configuration, index } = this.#committed;
      if (isDone(configuration, change)) return { index, complete: true };
      if (begun && !isMember(configuration, self)) return { index, complete: false };
      if (isBegun(this.#inForce.configuration, change)) begun = true;
      if (begun)
        return change.leaving.includes(self) && isJoint(configuration) ? { index, complete: false } : undefined;
      await requests.change({ ...change, named: { leaving, entering } }, left);
      begun = true;
      return undefined;
    });
    const changed = await (change.leaving.includes(self) ? this.#leave(replacement) : replacement);
    if (changed.complete) await archive?.afterRemoval(change.leaving, deadline - this.#options.clock());
    return changed;
  }

  /**
   * Removes a member by id or name. Throws if the member still has VMs, or a safety check fails. With `keepsDisks`, the
   * record of a failed worker stays while it has VMs, which wait until its machine rejoins with their disks.
   */
  async remove(
    node: string,
    timeoutMs: number,
    keepsDisks = false,
    archive?: Archive,
  ): Promise<Changed & { readonly id: NodeId }> {
    const { requests, groupMember, clock, resolve } = this.#options;
    const deadline = clock() + timeoutMs;
    await requests.linearize(timeoutMs);
    const { id, name } = resolve(node);
    // Check this before the record of its worker is removed, which is the first step.
    if (this.#inForce.configuration.voters.every((voter) => voter.id === id)) {
      throw new UserError("CONFLICT", "the last voter cannot be removed", {
        node: id,
        next: "Let another node join first.",
      });
    }
    const checkWorker = keepsDisks ? requireFailed : refuseOccupied;
    checkWorker(groupMember.state, { id, name });
    // This may take seconds, so it comes before the guards, whose answers must be fresh.
    await archive?.beforeRemoval([id], [], deadline - clock());
    checkWorker(groupMember.state, { id, name });
    await this.#guardQuorum({ kind: "remove", id }, deadline);
    if (!keepsDisks) await this.#guardCopies([id], deadline);
    await leaveShards(this.#options, [{ id, name }], deadline);
    if (!keepsDisks && getWorker(groupMember.state, id) !== undefined) {
      const command: Command = { kind: "worker-remove", node: id };
      await requests.execute(oneTimeEnvelope(command), timeoutMs);
    }
    const removal = this.#removeMember(id, node, deadline);
    const changed = await (id === this.#options.self ? this.#leave(removal) : removal);
    await archive?.afterRemoval([id], deadline - clock());
    return { ...changed, id };
  }

  /**
   * Removes a member. A leader that removes itself may stop before it has replied; then the next leader is asked
   * whether the member is gone.
   */
  #removeMember(id: NodeId, named: string, deadline: number): Promise<Changed> {
    const passing = new Set(["OUTCOME_UNKNOWN"]);
    let isAsked = false;
    const attempt = async (left: number): Promise<Changed> => {
      const { configuration, index } = this.#committed;
      if (isAsked && !isMember(configuration, id)) return { index, complete: true };
      // After a repeated request, the next leader may know of the removal before it is committed.
      if (isAsked) passing.add("NOT_FOUND").add("CHANGE_PENDING");
      isAsked = true;
      return { index: await this.#options.requests.change({ kind: "remove", id, named }, left), complete: true };
    };
    return this.#until(deadline, attempt, passing);
  }

  /** Makes a learner a voter as soon as it has caught up. If enough members vote, this raises their wanted number. */
  async promote(node: string, timeoutMs: number): Promise<Changed & { readonly id: NodeId }> {
    const { requests, groupMember, clock, resolve } = this.#options;
    const deadline = clock() + timeoutMs;
    await requests.linearize(timeoutMs);
    const { id, name } = resolve(node);
    if (staysVoter(this.#inForce.configuration, id))
      throw new UserError("ALREADY_EXISTS", `${name} is already a voter`, { node: id });
    await this.#guardQuorum({ kind: "promote", id }, deadline);
    const { count, isHeld } = wantedVoters(groupMember.state);
    if (hasEnoughVoters(groupMember)) await setVoters(requests, { count: count + 1, isHeld }, deadline - clock());
    const attempt = async (left: number): Promise<Changed | undefined> => {
      const { configuration, index } = this.#committed;
      if (staysVoter(configuration, id)) return { index, complete: true };
      await requests.change({ kind: "promote", id, named: node }, left);
      return undefined;
    };
    // With a higher number of voters, the leader may promote the learner by itself first.
    return { ...(await this.#until(deadline, attempt, new Set([...mayPass, "ALREADY_EXISTS"]))), id };
  }

  /** Sets the preferred leader: the voter that leads whenever possible. Null: none. */
  async prefer(node: string | null, timeoutMs: number): Promise<Changed & { readonly id: NodeId | null }> {
    const { requests, clock, resolve } = this.#options;
    const deadline = clock() + timeoutMs;
    await requests.linearize(timeoutMs);
    const member = node === null ? null : resolve(node);
    const id = member?.id ?? null;
    const { configuration: current } = this.#inForce;
    if (member !== null && !isJoint(current) && !staysVoter(current, member.id)) {
      throw new UserError("WRONG_STATE", `${member.name} is a learner, and only a voter can lead`, {
        node: member.id,
        next: `Make it a voter with \`blixard cluster promote ${member.name}\`.`,
      });
    }
    const done = await this.#until(deadline, async (left) => {
      const { configuration, index } = this.#committed;
      const preferred = configuration.voters.find((voter) => voter.preferred === true)?.id ?? null;
      if (preferred === id && !isJoint(configuration)) return { index, complete: true };
      await requests.change({ kind: "prefer", id }, left);
      return undefined;
    });
    return { ...done, id };
  }

  /** Records new addresses of members. */
  readdress(changes: readonly AddressChange[], timeoutMs: number): Promise<Changed> {
    const { requests, clock } = this.#options;
    return this.#until(clock() + timeoutMs, async (left) => {
      const { configuration, index } = this.#committed;
      const all = members(configuration);
      if (changes.every(({ id, to }) => all.some((one) => one.id === id && one.address === to)))
        return { index, complete: true };
      await requests.change({ kind: "readdress", changes }, left);
      return undefined;
    });
  }

  /** Runs the leader's quorum safety check early, before the steps that precede the configuration change. */
  async #guardQuorum(change: ConfigurationChange, deadline: number): Promise<void> {
    const silent = await callRoll(this.#options, deadline - this.#options.clock(), (hasAnswered) => {
      // If a joint change is in progress, check against its new voters.
      const { voters, learners } = this.#inForce.configuration;
      const next = nextConfiguration({ voters, learners }, change, () => 0, 0);
      return "code" in next ? null : silentVoters({ voters, learners }, next, hasAnswered);
    });
    if (silent !== null)
      throw new UserError("WRONG_STATE", silent.problem, { next: `Nothing was changed. ${silent.advice}` });
  }

  /** Applying a configuration cannot fail, so a preceding `worker-leave` entry repeats this check. */
  async #guardCopies(leaving: readonly NodeId[], deadline: number): Promise<void> {
    const { requests, clock } = this.#options;
    for (const node of leaving)
      await guardCopies(this.#options, { kind: "remove", node, others: leaving }, (deadline - clock()) / 2);
    await requests.execute(oneTimeEnvelope({ kind: "worker-leave", nodes: leaving }), deadline - clock());
  }

  get #inForce(): PlacedConfiguration {
    return configurationInForce(this.#options.groupMember.raft);
  }

  get #committed(): PlacedConfiguration {
    return committedConfiguration(this.#options.groupMember.raft);
  }

  #replacement(leaving: readonly string[], entering: readonly string[]): Replacement {
    const { resolve } = this.#options;
    const { configuration } = this.#inForce;
    const newMembers = entering.map(resolve);
    const formerMembers = leaving.map((node) => {
      try {
        return resolve(node);
      } catch (error) {
        const done =
          error instanceof UserError &&
          newMembers.length > 0 &&
          newMembers.every(({ id }) => staysVoter(configuration, id));
        if (!done) throw error;
        const names = newMembers.map(({ name }) => name).join(", ");
        throw new UserError("NOT_FOUND", error.message, {
          next: `${names} are already voters: if this repeats an earlier command, that is done.`,
        });
      }
    });
    return { kind: "replace", leaving: formerMembers.map(({ id }) => id), entering: newMembers.map(({ id }) => id) };
  }

  /** Checks everything that is known before the leader is asked, with the same code that the leader uses. */
  #check(change: Replacement): void {
    const { groupMember, resolve } = this.#options;
    const { configuration } = this.#inForce;
    if (isJoint(configuration))
      throw new UserError("CHANGE_PENDING", "another change of several members is not complete yet");
    const named = (text: string): string =>
      [...change.leaving, ...change.entering].reduce((said, id) => said.replaceAll(id, resolve(id).name), text);
    const voting = change.entering.find((id) => staysVoter(configuration, id));
    if (voting !== undefined) {
      throw new UserError(
        "ALREADY_EXISTS",
        `${resolve(voting).name} is already a voter, so it cannot replace another voter`,
        {
          next: "Let a new node join with `blixard cluster join SEED --learner`, or take one out with `blixard cluster remove`.",
        },
      );
    }
    const next = nextConfiguration(configuration, change, () => 0, 0);
    if ("code" in next) throw new UserError(next.code, named(next.message), { next: "See `blixard cluster members`." });
    for (const id of change.leaving) refuseOccupied(groupMember.state, resolve(id));
  }

  /** Repeats `attempt` until it returns a result. Ignores temporary errors until the deadline. */
  async #until(
    deadline: number,
    attempt: (leftMs: number) => Promise<Changed | undefined>,
    passing: ReadonlySet<string> = mayPass,
  ): Promise<Changed> {
    const { requests, clock } = this.#options;
    let last: UserError | undefined;
    for (;;) {
      const left = deadline - clock();
      if (left <= 0)
        throw (
          last ??
          new UserError("TIMEOUT", "the change was not complete in time; the leader completes it", {
            next: "See `blixard cluster members`.",
          })
        );
      try {
        const done = await attempt(left);
        if (done !== undefined) return done;
      } catch (error) {
        if (!(error instanceof UserError) || !passing.has(error.code)) throw error;
        last = error;
        if (error.code === "OUTCOME_UNKNOWN") await requests.linearize(Math.max(1, deadline - clock()));
      }
      await requests.nextChange(Math.min(pauseMs, Math.max(1, deadline - clock())));
    }
  }
}

/** Temporary errors: a learner has not caught up, another change is in progress, or there is a new leader. */
const mayPass: ReadonlySet<string> = new Set(["WRONG_STATE", "CHANGE_PENDING", "OUTCOME_UNKNOWN"]);

function isDone(configuration: Configuration, { leaving, entering }: Replacement): boolean {
  if (isJoint(configuration)) return false;
  return leaving.every((id) => !isMember(configuration, id)) && entering.every((id) => staysVoter(configuration, id));
}

/** Returns true while this change, or one with the same effect, is in progress. */
function isUnderWay(configuration: Configuration, change: Replacement): boolean {
  return isJoint(configuration) && isBegun(configuration, change);
}

/**
 * Returns true from the joint configuration on, also while the final configuration is not committed. In that state the
 * change must not be requested again, because the leader does not know the removed members.
 */
function isBegun({ voters, learners }: Configuration, change: Replacement): boolean {
  return isDone({ voters, learners }, change);
}
