/** What the pages about backups, networks, projects, users and maintenance share. */

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { CallError } from "../page-data.ts";
import { asSentence } from "../sentence.ts";
import { useShell } from "./action.ts";
import { CallDialog } from "./dialog.tsx";
import { Advised, ChangeButton, Loading } from "./parts.tsx";

interface ReadProps<T> {
  readonly read: { readonly value: T | null; readonly error: CallError | null };
  readonly loading: string;
  readonly children: (value: T) => ComponentChildren;
}

/** Says why a list or a choice is incomplete, so that nobody takes it for empty. `what` names it. */
export function Unread({ error, what }: { error: CallError | null; what?: string }) {
  if (error === null) return null;
  const text = what === undefined ? error.message : `${what} cannot be read: ${error.message}`;
  return (
    <div class="outcome unread" role="alert">
      <Advised tone="bad" text={asSentence(text)} next={error.next} />
    </div>
  );
}

/** Shows what a call has read. After a failure, the last content stays below the error. */
export function Read<T>({ read: { value, error }, loading, children }: ReadProps<T>) {
  return (
    <>
      <Unread error={error} />
      {value === null ? error === null && <Loading text={loading} /> : children(value)}
    </>
  );
}

interface Column<Row> {
  readonly title: string;
  readonly class?: string;
  readonly cell: (row: Row) => ComponentChildren;
}

interface RowsProps<Row> {
  readonly label: string;
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row) => string;
  readonly columns: readonly Column<Row>[];
  readonly actions?: (row: Row) => ComponentChildren;
  readonly empty: string;
}

/** A table whose rows become cards on a narrow screen. */
export function Rows<Row>({ label, rows, keyOf, columns, actions, empty }: RowsProps<Row>) {
  if (rows.length === 0) return <p class="quiet">{empty}</p>;
  return (
    <table class="cards" aria-label={label}>
      <thead>
        <tr>
          {columns.map((column) => (
            <th class={column.class}>{column.title}</th>
          ))}
          {actions && (
            <th>
              <span class="unseen">Actions</span>
            </th>
          )}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={keyOf(row)}>
            {columns.map((column) => (
              <td class={column.class} data-title={column.title}>
                <div>{column.cell(row)}</div>
              </td>
            ))}
            {actions && <td class="row-actions">{actions(row)}</td>}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

type NamedRowsProps<Row> = Omit<RowsProps<Row>, "rows" | "keyOf"> & Pick<ReadProps<readonly Row[]>, "read">;

/** The main table of a page, with the rows that a call has read. */
export function NamedRows<Row extends { readonly name: string }>({ read, ...table }: NamedRowsProps<Row>) {
  return (
    <section>
      <Read read={read} loading={`Reading the ${table.label.toLowerCase()}…`}>
        {(rows) => <Rows {...table} rows={rows} keyOf={({ name }) => name} />}
      </Read>
    </section>
  );
}

interface OpenerProps {
  readonly text: string;
  /** The name of the row, for screen readers. */
  readonly of?: string;
  readonly needs?: "change" | "cluster" | "admin";
  readonly refusal?: string;
  readonly dialog: ComponentChildren;
}

/** A button that opens a dialog: a small one in a row, or the main one of a page. */
export function Opener({ text, of, needs = "admin", refusal = "", dialog }: OpenerProps) {
  const { open } = useShell();
  const label = of === undefined ? text : `${text} ${of}`;
  return (
    <ChangeButton
      class={of === undefined ? "main" : "small"}
      needs={needs}
      label={label}
      refusal={refusal}
      onClick={() => open(dialog)}
    >
      {of === undefined ? text : `${text}…`}
    </ChangeButton>
  );
}

interface RemovalProps {
  readonly verb: "Delete" | "Remove";
  readonly noun: string;
  readonly of: { readonly name: string; readonly version: string };
  readonly call: string;
  /** The topic of the command, if it is not the noun. */
  readonly topic?: string;
  readonly refusal?: string;
  readonly children: ComponentChildren;
}

export function Removal({
  verb,
  noun,
  of: { name, version },
  call,
  topic = noun,
  refusal = "",
  children,
}: RemovalProps) {
  const dialog = (
    <CallDialog
      title={`${verb} ${noun} ${name}`}
      button={verb}
      call={call}
      fields={{ name, version }}
      confirm={name}
      needs="admin"
      command={[topic, verb.toLowerCase(), name]}
    >
      <p>{children}</p>
    </CallDialog>
  );
  return <Opener text={verb} of={name} dialog={dialog} refusal={refusal} />;
}

/** Returns the flags for the values of a form. `switches` have no value, and `repeated` ones several. */
export function flagWords(
  values: Readonly<Record<string, string | undefined>>,
  { switches = [], repeated = [] }: Partial<Record<"switches" | "repeated", readonly string[]>> = {},
): readonly string[] {
  return Object.entries(values).flatMap(([name, value = ""]) => {
    const text = value.trim();
    if (text === "") return [];
    if (switches.includes(name)) return [`--${name}`];
    return (repeated.includes(name) ? text.split(/[\s,]+/).filter(Boolean) : [text]).flatMap((one) => [
      `--${name}`,
      one,
    ]);
  });
}

/** Returns the properties of a `Check` for a field of `useForm`. */
export function asCheck({ value, onInput }: { value: string; onInput: (value: string) => void }) {
  return { isChecked: value !== "", onChange: (isChecked: boolean) => onInput(isChecked ? "yes" : "") };
}

const sections = {
  members: "Members",
  networks: "Networks",
  projects: "Projects",
  users: "Users",
  notifications: "Notifications",
  maintenance: "Maintenance",
};

const openToProjects = ["networks", "projects"];

export function ClusterHead({
  section,
  lead,
  children,
}: {
  section: keyof typeof sections;
  lead: string;
  children: ComponentChildren;
}) {
  const isOfProjects = useShell().frame.projects.length > 0;
  const shown = Object.entries(sections).filter(([name]) => !isOfProjects || openToProjects.includes(name));
  return (
    <>
      <nav class="choice subpages" aria-label="Cluster">
        {shown.map(([name, title]) => (
          <a href={`/${name}`} aria-current={name === section ? "page" : undefined}>
            {title}
          </a>
        ))}
      </nav>
      <div class="head">
        <div>
          <h1>{sections[section]}</h1>
          <p class="lead">{lead}</p>
        </div>
        {children}
      </div>
    </>
  );
}

/** A text that is shown once, for the user to copy. */
export function Secret({ label, text }: { label: string; text: string }) {
  const [isCopied, setCopied] = useState(false);
  const copy = (): Promise<void> =>
    navigator.clipboard.writeText(text).then(
      () => setCopied(true),
      () => setCopied(false),
    );
  return (
    <div class="secret">
      <label>
        {label}
        <input readOnly value={text} onFocus={({ currentTarget }) => currentTarget.select()} />
      </label>
      <button type="button" aria-label={`Copy: ${label}`} onClick={copy}>
        {isCopied ? "Copied" : "Copy"}
      </button>
    </div>
  );
}
