/** Records in a cluster what a check of its traces has found: checkpoints and violations. */

import { setTimeout } from "node:timers/promises";
import type { DaemonSession } from "../../client/session/daemon-session.ts";
import { requireUserError } from "../../client/session/user-error.ts";
import { notify } from "../terminal/output.ts";
import type { ViolatingLine } from "../../core/state-machine/model/cluster/violation-record.ts";
import type { Checkpoint } from "../../checker/verify/checkpoints/checkpoint.ts";
import type { RejectedVerdict } from "../../checker/verify/verdict.ts";

const requestMs = 5_000;
const reportAgainMs = 30_000;

/** Records the hash of a checkpoint in the log of the cluster, and up to which lines it goes. */
export function recordCheckpoint(
  session: DaemonSession,
  { hash, nodes }: Checkpoint,
  options: { readonly defaultMs?: number } = {},
): Promise<{ readonly index: number }> {
  const checked = nodes.filter(({ seq }) => seq > 0).map(({ node, seq }) => ({ node, seq }));
  return session.write(
    (daemon, request, call) => daemon.cluster.recordCheckpoint({ request, hash, nodes: checked }, call),
    options,
  );
}

/** Returns the line that a verdict names, if it names one. */
export function violatingLine({ event, law, breaks }: RejectedVerdict): ViolatingLine | undefined {
  return event && { node: event.node, seq: event.seq, law: breaks?.law ?? law ?? event.event };
}

export class ClusterTraces {
  readonly #connect: () => DaemonSession;

  /** Each report has a connection of its own, because the daemon of the last one may have failed since then. */
  constructor(connect: () => DaemonSession) {
    this.#connect = connect;
  }

  /** Returns the lines whose violations are acknowledged. */
  async acknowledged(): Promise<readonly ViolatingLine[]> {
    const session = this.#connect();
    try {
      const { clusterId } = await session.read((daemon, call) => daemon.cluster.nodeStatus({}, call));
      if (clusterId === "") return [];
      const { acknowledgements } = await session.read((daemon, call) => daemon.cluster.clusterStatus({}, call));
      return acknowledgements.flatMap(({ lines }) => lines);
    } finally {
      session.close();
    }
  }

  /**
   * Reports a violation, which becomes an event of the cluster. A failure to do so does not hide the verdict.
   * `persists`: it is tried until the cluster has a quorum again.
   */
  async report(verdict: RejectedVerdict, cluster: string, persists: boolean): Promise<void> {
    while (!(await this.#report(verdict, cluster))) {
      if (!persists) return;
      await setTimeout(reportAgainMs);
    }
  }

  /** Returns false if another attempt may succeed. */
  async #report(verdict: RejectedVerdict, cluster: string): Promise<boolean> {
    const line = violatingLine(verdict);
    if (line === undefined) return true;
    const violation = {
      nodeId: line.node,
      seq: line.seq,
      law: line.law,
      detail: verdict.breaks?.facts ?? verdict.what,
    };
    const session = this.#connect();
    try {
      const { clusterId } = await session.read((daemon, options) => daemon.cluster.nodeStatus({}, options));
      // A node that formed the cluster and has not restarted since then has no cluster id in its traces.
      if (cluster !== "" && clusterId !== cluster) {
        notify(`not recorded: ${session.address} belongs to another cluster`);
        return true;
      }
      const { index } = await session.write((daemon, request, options) =>
        daemon.cluster.reportViolation({ request, ...violation }, options),
      );
      notify(`reported to the cluster at index ${index}; see \`blixard events --kind trace\``);
      return true;
    } catch (thrown) {
      const error = requireUserError(thrown);
      notify(`the cluster could not record it: ${error.message}`);
      return error.code === "INVALID_ARGUMENT";
    } finally {
      session.close();
    }
  }

  /** Records a checkpoint, so that nodes may remove older files. After a failure, the next one has the same effect. */
  async record(checkpoint: Checkpoint): Promise<void> {
    const session = this.#connect();
    try {
      await recordCheckpoint(session, checkpoint, { defaultMs: requestMs });
    } catch (thrown) {
      notify(`checkpoint ${checkpoint.number} is not recorded in the cluster: ${requireUserError(thrown).message}`);
    } finally {
      session.close();
    }
  }
}
