/**
 * Finds that the data directory of this node went back in time, while its pools did not. Each note of a stamp says how
 * far the log was committed and durable here. Raft never removes such entries, so each later start must find them.
 * The leader notices such a loss only within its term (`core/raft/forgotten.ts`).
 */

import { isComplete, type StampedFile } from "../state-machine/model/disks/stamp-note.ts";
import { recordedStamp } from "../state-machine/model/disks/stamp-record.ts";
import { getVmByUuid } from "../state-machine/state/query.ts";
import { rolledBackLogDamage } from "../state-machine/texts/stamp-wording.ts";
import type { StampPorts } from "./stamp-ports.ts";
import { spawn, type Task, tried, wait } from "./task.ts";

/** Returns ports that add the index of the log to each note, and check it in the notes of earlier daemons. */
export function withRollbackCheck(ports: StampPorts): StampPorts {
  /** By VM uuid. An entry exists once the note of an earlier daemon has been judged or replaced. */
  const isReportDue = new Map<string, boolean>();

  const recordOf = (uuid: string) => recordedStamp(getVmByUuid(ports.state(), uuid), ports.self);

  function provesRollback(uuid: string, { note }: StampedFile): boolean {
    return isComplete(recordOf(uuid)) && note?.uuid === uuid && (note.logIndex ?? 0) > ports.restoredIndex;
  }

  function* report(uuid: string): Task<true> {
    yield* wait(ports.report(uuid, rolledBackLogDamage(ports.pathOf(uuid)), {}));
    return true;
  }

  /** The file is intact, so its use does not wait for the report. After a failure, the next read tries again. */
  function* check(uuid: string, file: StampedFile): Task<void> {
    // Either the entry with the record is not applied yet, or the file has the index of the log of a former member.
    if (recordOf(uuid) === undefined) return;
    const isDue = isReportDue.get(uuid) ?? provesRollback(uuid, file);
    isReportDue.set(uuid, false);
    if (isDue && (yield* tried(report(uuid))) === undefined) isReportDue.set(uuid, true);
  }

  return {
    ...ports,
    read: (uuid) => ({
      // oxlint-disable-next-line unicorn/no-thenable -- the shells take promises and these objects alike
      then: (done, failed) =>
        ports.read(uuid).then((file) => {
          if (file !== null) spawn(check(uuid, file));
          done(file);
        }, failed),
    }),
    write(uuid, note) {
      if (!isReportDue.has(uuid)) isReportDue.set(uuid, false);
      return ports.write(uuid, { ...note, logIndex: ports.lastingIndex() });
    },
  };
}
