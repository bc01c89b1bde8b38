/** The Raft groups of a daemon, with its disk, its metrics and its requests to other daemons. */

import { groupName } from "../../core/state-machine/model/kv/shard-layout.ts";
import type { Registry } from "../../monitoring/metrics/registry.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import { Attempts } from "../../core/loops/attempts.ts";
import type { Loop } from "../../core/loops/loop.ts";
import { LocalGroups, type Group as ShellGroup } from "../../core/loops/shards/local-groups.ts";
import type { Storage } from "../../log-store/storage.ts";
import type { TraceWriter } from "../../trace/writing/writer-contract.ts";
import type { DaemonConfig } from "../host/config.ts";
import type { Ports } from "../host/daemon-ports.ts";
import { loadGroup, openGroupMember } from "../host/load-group.ts";
import { ProposalCount } from "../metrics/proposal-count.ts";
import { Requests, type RequestsParts } from "../requests/requests.ts";

/** One group on this node. */
export interface Group extends ShellGroup {
  readonly requests: Requests;
}

export interface GroupsParts extends RequestsParts, Ports<"self" | "groupMember" | "clock" | "wallClock" | "log"> {
  readonly config: DaemonConfig;
  readonly loop: Loop;
  readonly storage: Storage;
  readonly trace: TraceWriter;
  readonly registry: Registry;
  readonly fail: (error: unknown) => void;
}

const maxOpenRequests = 100_000;

export class Groups extends LocalGroups<Group> {
  constructor(parts: GroupsParts) {
    const { self, config, loop, storage, trace, registry, log, fail } = parts;
    super(startGroup(parts.groupMember, parts), {
      self,
      loop,
      log,
      fail,
      load: (id) => loadGroup(storage, id),
      start: (id, loaded) => startGroup(openGroupMember(id, loaded, config, self, trace), parts),
      forget: (name) => registry.forgetGroup(name),
    });
  }
}

function startGroup(groupMember: GroupMember, parts: GroupsParts): Group {
  const { loop, registry, clock } = parts;
  const { group: id } = groupMember.raft;
  loop.add(groupMember);
  const count = new ProposalCount(groupName(id), registry);
  const attempts = new Attempts({ ...parts, group: id, bound: maxOpenRequests, count });
  return { id, groupMember, attempts, clock, requests: new Requests(id, groupMember, attempts, clock, parts) };
}
