/** Opens the rows of a group for reading. */

import { UserError } from "../../base/errors.ts";
import type { GroupId } from "../../core/raft/message.ts";
import type { Connection } from "../disk/connection.ts";
import { damaged } from "../disk/disk-error.ts";
import { MergedRows } from "./merged-rows.ts";
import type { PageMemory } from "./page-memory.ts";
import { unsealState, type Sealed, type StoredState } from "./record.ts";
import { RowFilePages } from "./row-file.ts";
import type { RowFiles } from "./row-files.ts";
import { RowWalk, type PageSource } from "./row-walk.ts";
import type { AppliedState } from "../storage.ts";
import { TableRows } from "./table-rows.ts";

interface StateRow extends Sealed {
  readonly grp: GroupId;
  readonly row_count: number;
  readonly row_sum: number;
}

export interface OpenedRows {
  readonly applied: AppliedState;
  readonly rows: MergedRows;
  /** Closes the file. The caller must close the connection. */
  close(): Promise<void>;
}

const noPages: PageSource<null> = {
  name: "no file",
  start: null,
  read: () => Promise.resolve(null),
  pageOf: () => undefined,
  behind: () => null,
};

/** Reads the state of each group: the last applied index, and the file that contains most rows. */
export async function readStates(
  connection: Connection,
  directory: string,
): Promise<ReadonlyMap<GroupId, StoredState>> {
  const states = await connection.all<StateRow>("SELECT grp, value, sum FROM state ORDER BY grp");
  return new Map(states.map((state) => [state.grp, stateIn(directory, state)]));
}

function stateIn(directory: string, state: StateRow): StoredState {
  const found = unsealState(state.grp, state);
  if (found === undefined)
    throw damaged(directory, `group ${state.grp}, table state`, "its checksum does not hold", state.grp);
  return found;
}

/**
 * Opens the rows as `connection` sees them; inside a transaction they remain consistent. No file of rows may be deleted
 * until the promise resolves. `memory` is for pages that are released soon.
 */
export async function openRows(
  connection: Connection,
  directory: string,
  files: RowFiles,
  group: GroupId,
  memory?: PageMemory,
): Promise<OpenedRows> {
  const [state] = await connection.all<StateRow>(
    "SELECT grp, value, sum, row_count, row_sum FROM state WHERE grp = ?",
    [group],
  );
  if (state === undefined) throw new UserError("NOT_FOUND", `there is no group ${group} in ${directory}`, { group });
  const { applied, file } = stateIn(directory, state);
  const handle = file === null ? null : await files.read(file);
  const changed = new RowWalk(new TableRows(connection, group), directory, group, {
    count: state.row_count,
    sum: state.row_sum,
  });
  const stored =
    file === null || handle === null
      ? new RowWalk(noPages, directory, group, { count: 0, sum: 0 })
      : new RowWalk(new RowFilePages(handle, file, files.sumsOf(file), memory), directory, group, file);
  return {
    applied,
    rows: new MergedRows(stored, changed),
    close: async () => void (await handle?.close()),
  };
}
