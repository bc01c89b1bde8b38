import type { ReplicatedState } from "../../../../../src/core/state-machine/state/state.ts";
import type { VmHere } from "../../../../../src/daemon/peers.ts";
import type { ConfirmationParts } from "../../../../../src/daemon/services/disks/volume-refusals.ts";

/** The parts of the daemon `self`. It leads, but has heard from no follower. The owner of a VM answers `here`. */
export function askedLeader(state: ReplicatedState, here: VmHere, self = "n1"): ConfirmationParts {
  let nowMs = 0;
  return {
    groupMember: { state, raft: { role: "Leader", self, progress: new Map() } as never },
    requests: { clock: () => nowMs, nextChange: async (ms) => void (nowMs += ms) },
    dialNode: () => null,
    askOwner: async () => here,
  };
}
