/** The lists of VMs, services and tasks, and what the search has found. */

import { useState } from "preact/hooks";
import type { FindPage, ListPage, ListRow } from "../page-data.ts";
import { digits, hrefOf, memberHref, nouns } from "../sentence.ts";
import { useShell } from "./action.ts";
import { go, queried, withQuery } from "./address.ts";
import { Lanes } from "./lanes.tsx";
import { CreateButton } from "./overview.tsx";
import { ChangeButton, Command, Pager, StateWord } from "./parts.tsx";
import { SeveralBar } from "./several.tsx";
import { serviceOf } from "./vm-dialogs.tsx";

const titles = { vm: "VMs", service: "Services", task: "Tasks" };
const firstCommands = {
  vm: ["vm", "create", "web", "--wait"],
  service: ["service", "start", "NAME", "--", "PROGRAM"],
  task: ["task", "submit", "--wait", "--", "PROGRAM"],
};

export function List({ page: { kind, counts, hasPaused, rows, paging } }: { page: ListPage }) {
  const filter = queried("q");
  const [names, onSelect] = useState<readonly string[]>([]);
  // An action never reaches a VM that a filter hides.
  const selected = rows.filter(({ name }) => names.includes(name));
  const selection = kind === "vm" ? { names: selected.map(({ name }) => name), onSelect } : undefined;
  return (
    <>
      <div class="head">
        <h1>{titles[kind]}</h1>
        {kind === "vm" && <CreateButton />}
      </div>
      {counts.all === 0 ? (
        <section>
          <h2>No {nouns[kind]} yet. In a terminal:</h2>
          <Command words={firstCommands[kind]} isWhole={kind !== "vm"} />
        </section>
      ) : (
        <section>
          <div class="bar">
            <Groups kind={kind} counts={counts} hasPaused={hasPaused} />
            <input
              type="search"
              class="push"
              placeholder="Name, project, label"
              aria-label="Filter"
              value={filter}
              onInput={({ currentTarget: { value } }) => go(withQuery({ q: value, from: "" }), true)}
            />
          </div>
          {rows.length > 0 && <Table rows={rows} selection={selection} isSorted />}
          {rows.length === 0 && (
            <p class="note">
              No {nouns[kind]} matches{filter && ` “${filter}”`}.{" "}
              <a href={`/${kind}s`}>Show all {digits(counts.all)}</a>
            </p>
          )}
          <Pager paging={paging} />
          {selected.length > 0 && <SeveralBar rows={selected} onSelect={onSelect} />}
        </section>
      )}
    </>
  );
}

function Groups({ kind, counts, hasPaused }: Pick<ListPage, "kind" | "counts" | "hasPaused">) {
  const names = {
    all: "All",
    running: hasPaused ? "Running or paused" : "Running",
    waiting: "Waiting",
    failed: "Failed",
    stopped: kind === "task" ? "Ended" : "Stopped",
  };
  const chosen = queried("state") || "all";
  const groups = (Object.keys(names) as (keyof typeof names)[]).filter(
    (group) => counts[group] > 0 || group === chosen,
  );
  return (
    <div class="choice" role="group" aria-label="State">
      {groups.map((group) => (
        <a
          key={group}
          href={withQuery({ state: group === "all" ? "" : group, from: "" })}
          aria-current={group === chosen || undefined}
        >
          {names[group]} {digits(counts[group])}
        </a>
      ))}
    </div>
  );
}

const columns = [
  ["Name", "", ""],
  ["State", "", "state"],
  ["Worker", "", "worker"],
  ["Protection", "spare", null],
  ["Project", "spare", "project"],
  ["Labels", "spare", null],
  ["Reached at", "spare minor", null],
  ["CPU load", "number spare", "load"],
  ["CPUs", "number spare minor", "cpus"],
  ["Memory", "number spare", "memory"],
  ["Disk", "number spare minor", "disk"],
] as const;

interface Selection {
  readonly names: readonly string[];
  readonly onSelect: (names: readonly string[]) => void;
}

function SelectBox({ label, own, selection }: { label: string; own: readonly string[]; selection: Selection }) {
  const others = selection.names.filter((name) => !own.includes(name));
  const count = selection.names.length - others.length;
  return (
    <input
      type="checkbox"
      class="select"
      aria-label={label}
      checked={count === own.length}
      indeterminate={count > 0 && count < own.length}
      onChange={() => selection.onSelect(count === own.length ? others : [...others, ...own])}
    />
  );
}

interface TableProps {
  readonly rows: readonly ListRow[];
  readonly isSorted?: boolean;
  readonly selection?: Selection | undefined;
}

function Table({ rows, isSorted = false, selection }: TableProps) {
  const hasProtection = rows.some(({ protection }) => protection !== undefined);
  const shown = columns.filter(
    ([title, , sort]) => (isSorted || sort !== "load") && (hasProtection || title !== "Protection"),
  );
  return (
    <div class="wide">
      <table class="workloads">
        <thead>
          <tr>
            {shown.map(([title, classes, sort]) => (
              <th
                class={classes}
                aria-sort={
                  isSorted && sort === queried("sort")
                    ? classes.includes("number")
                      ? "descending"
                      : "ascending"
                    : undefined
                }
              >
                {selection && title === "Name" && (
                  <SelectBox label="Select all" own={rows.map(({ name }) => name)} selection={selection} />
                )}
                {isSorted && sort !== null ? <a href={withQuery({ sort, from: "" })}>{title}</a> : title}
              </th>
            ))}
            <th>
              <span class="unseen">Action</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <Row key={`${row.kind} ${row.name}`} row={row} selection={selection} isFound={!isSorted} />
          ))}
        </tbody>
      </table>
    </div>
  );
}

const mostLabels = 3;

/** A project or a label as a link that filters the list. It is no tab stop: keyboard users have the filter field. */
function Tag({ row: { kind }, text }: { row: ListRow; text: string }) {
  return (
    <a class="tag" href={`/${kind}s?${new URLSearchParams({ q: text })}`} title={text} tabIndex={-1}>
      {text}
    </a>
  );
}

function CpuLoad({ percent }: { percent: number }) {
  return (
    <>
      {percent} %
      <div class={`gauge ${percent >= 90 ? "wait" : ""}`}>
        <div style={{ width: `${percent}%` }} />
      </div>
    </>
  );
}

/** `isFound`: the row is a result of the search, which has all kinds of workloads, and no loads. */
function Row({ row, isFound, selection }: { row: ListRow; isFound: boolean } & Pick<TableProps, "selection">) {
  const { action } = useShell();
  const { kind, name, project, labels, load } = row;
  const href = hrefOf(kind, name);
  return (
    <tr>
      <td class="title">
        {selection && <SelectBox label={`Select ${name}`} own={[name]} selection={selection} />}
        <a href={href} data-row>
          {name}
        </a>{" "}
        {isFound && kind !== "vm" && <span class="quiet">{kind}</span>}
      </td>
      <td>
        <StateWord state={row.state} />
      </td>
      <td class="name">{row.worker || "–"}</td>
      {row.protection && (
        <td class="protection">
          {[row.protection.replica, row.protection.backup].map(({ word, tone, reason }) => (
            <span class={`state ${tone}`} title={reason || undefined}>
              {word}
            </span>
          ))}
        </td>
      )}
      <td class="project">{project && <Tag row={row} text={project} />}</td>
      <td class="labels">
        {labels.slice(0, mostLabels).map((label) => (
          <Tag row={row} text={label} />
        ))}
        {labels.length > mostLabels && (
          <span class="quiet" title={labels.slice(mostLabels).join(", ")}>
            +{labels.length - mostLabels}
          </span>
        )}
      </td>
      <td class="spare minor">{row.reachedAt || "–"}</td>
      {!isFound && <td class="number load">{load !== undefined && <CpuLoad percent={load} />}</td>}
      <td class="number spare minor">{row.cpus}</td>
      <td class="number spare">{row.memory}</td>
      <td class="number spare minor">{row.disk || "–"}</td>
      <td class="number">
        {row.action === "start" ? (
          <ChangeButton
            class="small"
            label={`Start ${name}`}
            needs={kind === "service" ? "admin" : "change"}
            onClick={() => action.run(`${serviceOf(row)}.Start`, { name, uuid: row.uuid })}
          >
            Start
          </ChangeButton>
        ) : (
          row.action && (
            <a class="button small" href={href} tabIndex={-1}>
              {row.action === "console" ? "Console" : "Output"}
            </a>
          )
        )}
      </td>
    </tr>
  );
}

export function Found({ page: { rows, total, workers, events } }: { page: FindPage }) {
  const query = queried("q");
  const isEmpty = total + workers.length + events.rows.length === 0;
  return (
    <>
      <h1>
        {isEmpty ? "Nothing matches" : "Results for"} “{query}”
      </h1>
      {total > 0 && (
        <section>
          <Table rows={rows} />
          {total > rows.length && (
            <p class="note">
              <a href={`/vms?${new URLSearchParams({ q: query })}`}>{digits(total - rows.length)} more</a>
            </p>
          )}
        </section>
      )}
      {workers.length > 0 && (
        <section>
          <h2>Workers</h2>
          <div class="bar">
            {workers.map((name) => (
              <a class="button" href={memberHref(name)} data-row>
                {name}
              </a>
            ))}
          </div>
        </section>
      )}
      {events.rows.length > 0 && (
        <section>
          <h2>Events</h2>
          <Lanes timeline={events} label="Events" />
        </section>
      )}
    </>
  );
}
