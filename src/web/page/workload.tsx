/** The page of a VM, a service or a task. */

import { fullName } from "../../base/workload-name.ts";
import type { WorkloadPage } from "../page-data.ts";
import { asSentence, memberHref, timelineHref } from "../sentence.ts";
import { useShell } from "./action.ts";
import { VmGraphs } from "./graphs.tsx";
import { Guest } from "./guest.tsx";
import { Lanes } from "./lanes.tsx";
import { ChangeButton, Heading, Prose, StateWord, timeText } from "./parts.tsx";
import { ChangeDialog, MoveDialog } from "./plan-dialogs.tsx";
import {
  CancelTaskDialog,
  DeleteDialog,
  DiskDialog,
  MoreMenu,
  OldSnapshotDialog,
  serviceOf,
  WithoutDiskDialog,
} from "./vm-dialogs.tsx";

export function Workload({ page }: { page: WorkloadPage }) {
  const { row, sinceMs, description, advice } = page;
  const { kind, name, state, worker } = row;
  const isOfProjects = useShell().frame.projects.length > 0;

  return (
    <>
      <div class="head">
        <div>
          <h1>{name}</h1>
          <p class="lead">
            <span class={`state ${state.tone}`}>{state.word}</span>
            {worker && <> on {isOfProjects ? worker : <a href={memberHref(worker)}>{worker}</a>}</>}
            {sinceMs !== null && ` since ${timeText(sinceMs)}`}
          </p>
          {row.reachedAt && <p class="quiet">Reached at {row.reachedAt}</p>}
          {state.reason && (
            <p class="note">
              <Prose text={asSentence(state.reason.replace(/^(?=waits )/, "it "))} />
            </p>
          )}
          {advice && (
            <p class="quiet">
              <Prose text={advice} />
            </p>
          )}
          {description && <p class="description">{description}</p>}
        </div>
        <Buttons page={page} />
      </div>
      <div class="columns">
        <div>
          <Guest key={row.uuid} page={page} />
          {kind === "vm" && <VmGraphs name={name} />}
          <section>
            <Heading title="What happened">
              <a href={timelineHref({ about: fullName(kind, name) })}>All steps, with the verdict</a>
            </Heading>
            <Lanes timeline={page.steps} label={`Steps that concern ${name}`} />
          </section>
        </div>
        <div>
          {kind === "vm" && <Disks page={page} />}
          <Settings page={page} />
          {page.placement.length > 0 && <Placement page={page} />}
        </div>
      </div>
    </>
  );
}

function Buttons({ page }: { page: WorkloadPage }) {
  const { open, action } = useShell();
  const { row, group } = page;
  const { kind, name, uuid } = row;
  const isOver = group === "stopped" || group === "failed";
  const button = (verb: string) => (
    <ChangeButton
      needs={kind === "service" && verb === "Start" ? "admin" : "change"}
      onClick={() => action.run(`${serviceOf(row)}.${verb}`, { name, uuid })}
    >
      {verb}
    </ChangeButton>
  );
  return (
    <div class="bar actions">
      {page.canStartWithoutDisk && (
        <ChangeButton onClick={() => open(<WithoutDiskDialog {...row} />)}>Start without disk…</ChangeButton>
      )}
      {kind === "task"
        ? !isOver && <ChangeButton onClick={() => open(<CancelTaskDialog {...row} />)}>Cancel…</ChangeButton>
        : button(isOver ? "Start" : "Stop")}
      {kind !== "task" && group === "running" && button("Restart")}
      {kind === "vm" && <ChangeButton onClick={() => open(<MoveDialog page={page} />)}>Move</ChangeButton>}
      {kind === "vm" && <MoreMenu page={page} />}
      {kind !== "vm" && (
        <ChangeButton class="dangerous" onClick={() => open(<DeleteDialog row={row} />)}>
          Remove…
        </ChangeButton>
      )}
    </div>
  );
}

function Placement({ page: { placement } }: { page: WorkloadPage }) {
  return (
    <section>
      <Heading title={`Why it is on ${placement[0]?.worker}`} />
      <table>
        <thead>
          <tr>
            <th>Worker</th>
            <th class="number">Free memory then</th>
          </tr>
        </thead>
        <tbody>
          {placement.map(({ worker, reason, free }) => (
            <tr>
              <td>
                {worker}{" "}
                <span class="quiet">
                  <Prose text={reason} />
                </span>
              </td>
              <td class="number">{free || "–"}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

function Disks({ page }: { page: WorkloadPage }) {
  const { row, disks, secondCopy, sharedPool, snapshots, diskWarnings, canAddDisk } = page;
  const { open } = useShell();
  const button = (snapshot: WorkloadPage["snapshots"][number], action: "restore" | "delete", text: string) => (
    <ChangeButton class="small" onClick={() => open(<OldSnapshotDialog vm={row} of={snapshot} action={action} />)}>
      {text}
    </ChangeButton>
  );
  return (
    <section>
      <Heading title="Disks">
        {canAddDisk && (
          <ChangeButton class="small" onClick={() => open(<DiskDialog {...row} />)}>
            Add disk
          </ChangeButton>
        )}
      </Heading>
      {disks.length === 0 && <p class="quiet">None. Each start begins with the image.</p>}
      <table>
        <tbody>
          {disks.map(([disk, size]) => (
            <tr>
              <td>{disk}</td>
              <td class="number">{size}</td>
            </tr>
          ))}
          {snapshots.map((snapshot) => (
            <tr key={snapshot.name}>
              <td>
                {snapshot.name}
                <span class="why">
                  {snapshot.isAutomatic ? "snapshot of the disks before the restore at" : "snapshot,"}{" "}
                  {timeText(snapshot.createdMs)}
                  {snapshot.worker && `, on ${snapshot.worker}`}
                </span>
              </td>
              <td class="number">
                {button(snapshot, "restore", "Restore…")} {button(snapshot, "delete", "Delete…")}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      {diskWarnings.map((warning) => (
        <p class="note">
          <Prose text={warning} />
        </p>
      ))}
      {sharedPool && <p class="note">In the Ceph pool {sharedPool}, not on a worker.</p>}
      {secondCopy && (
        <p class="note">
          <StateWord state={secondCopy} />
        </p>
      )}
    </section>
  );
}

function Settings({ page }: { page: WorkloadPage }) {
  const { open } = useShell();
  return (
    <section>
      <Heading title="Settings">
        {page.row.kind === "vm" && (
          <ChangeButton class="small" onClick={() => open(<ChangeDialog {...page.row} />)}>
            Change
          </ChangeButton>
        )}
      </Heading>
      <dl>
        {page.settings.map(([title, value]) => (
          <>
            <dt>{title}</dt>
            <dd class="lines">
              {value.split("\n").map((line) => (
                <div>{line}</div>
              ))}
            </dd>
          </>
        ))}
      </dl>
    </section>
  );
}
