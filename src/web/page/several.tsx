/** One action for several VMs. Each VM gets its own request, and its own outcome. */

import { useState } from "preact/hooks";
import type { CallError, ListRow } from "../page-data.ts";
import { asSentence, counted } from "../sentence.ts";
import { callOnce, useShell } from "./action.ts";
import { Check, CloseButton, Dialog, Field } from "./dialog.tsx";
import { ChangeButton, Commands, Prose } from "./parts.tsx";
import { WorkerField } from "./vm-dialogs.tsx";

const verbs = {
  Start: { call: "Vm.Start", command: "start", warning: "" },
  Stop: { call: "Vm.Stop", command: "stop", warning: "" },
  Restart: { call: "Vm.Restart", command: "restart", warning: "" },
  Move: { call: "Vm.Migrate", command: "migrate", warning: "" },
  "Power off": {
    call: "Vm.Stop",
    command: "kill",
    warning: "Data that the guests have not written to their disks is lost.",
  },
  Delete: {
    call: "Vm.Delete",
    command: "delete",
    warning: "Their disks and snapshots are deleted with them. This cannot be undone.",
  },
};
type Verb = keyof typeof verbs;

interface SeveralProps {
  readonly rows: readonly ListRow[];
  /** Gets the names of the VMs that stay selected. */
  readonly onSelect: (names: readonly string[]) => void;
}

export function SeveralBar(props: SeveralProps) {
  const { open } = useShell();
  return (
    <div class="bar several" role="group" aria-label="Selected VMs">
      <b>{counted(props.rows.length, "VM")} selected</b>
      {(Object.keys(verbs) as Verb[]).map((verb) => (
        <ChangeButton
          class={verbs[verb].warning === "" ? "small" : "small dangerous"}
          onClick={() => open(<SeveralDialog {...props} verb={verb} />)}
        >
          {verb}…
        </ChangeButton>
      ))}
      <button class="small push" onClick={() => props.onSelect([])}>
        Select none
      </button>
    </div>
  );
}

/** Null: the cluster has accepted the request. */
type Outcomes = ReadonlyMap<string, CallError | null>;

function useRequests(call: string) {
  const [outcomes, setOutcomes] = useState<Outcomes>(new Map());
  const [isBusy, setBusy] = useState(false);
  const note = (name: string, error: CallError | null): void =>
    setOutcomes((before) => new Map(before).set(name, error));
  /** Resolves to the names of the VMs whose requests have failed. */
  const send = async (requests: readonly { readonly name: string }[]): Promise<readonly string[]> => {
    const failed: string[] = [];
    setBusy(true);
    for (const request of requests) {
      const outcome = await callOnce(call, request, (error) => note(request.name, error));
      note(request.name, "error" in outcome ? outcome.error : null);
      if ("error" in outcome) failed.push(request.name);
    }
    setBusy(false);
    return failed;
  };
  return { outcomes, isBusy, send };
}

function SeveralDialog({ rows, onSelect, verb }: SeveralProps & { verb: Verb }) {
  const { open, frame } = useShell();
  const { call, command, warning } = verbs[verb];
  const { outcomes, isBusy, send } = useRequests(call);
  const [[to, live], setMove] = useState<readonly [string, boolean]>(["", true]);
  const [typed, setTyped] = useState("");
  const left = rows.filter(({ name }) => outcomes.get(name) !== null);
  const requests = left.map(({ name, uuid, state }) => ({
    name,
    uuid,
    to,
    force: verb === "Power off",
    confirm: name,
    live: verb === "Move" && live && state.word !== "stopped" && state.word !== "failed",
  }));
  const confirmation = verb === "Delete" ? `delete ${counted(rows.length, "VM")}` : "";
  const isReady = !isBusy && typed === confirmation && frame.refusals.change === "";
  const submit = async (): Promise<void> => {
    if (!isReady) return;
    const failed = await send(requests);
    onSelect(failed);
    if (failed.length === 0 && document.querySelector("dialog .outcomes") !== null) open(null);
  };
  const lines = requests.map((one) => [
    "vm",
    command,
    one.name,
    ...(to ? ["--to", to] : []),
    ...(one.live ? ["--live"] : []),
  ]);
  return (
    <Dialog title={`${verb} ${counted(rows.length, "VM")}`} onSubmit={submit}>
      {warning && <p>{warning}</p>}
      {verb === "Move" && <WorkerField label="To" value={to} onInput={(name) => setMove([name, live])} />}
      {verb === "Move" && (
        <Check
          label="Keep them running"
          hint={live ? "A VM that cannot move live stays where it is." : "Running VMs are stopped, and start again."}
          isChecked={live}
          onChange={(isOn) => setMove([to, isOn])}
        />
      )}
      <OutcomeList rows={rows} outcomes={outcomes} />
      {confirmation && (
        <Field
          label={`Type ${confirmation} to confirm this in the cluster ${frame.cluster}`}
          value={typed}
          onInput={setTyped}
        />
      )}
      <footer>
        <Commands lines={lines} />
        <div class="bar">
          <CloseButton label={outcomes.size === 0 ? "Cancel" : "Close"} />
          <button class={warning ? "danger" : "main"} disabled={!isReady} aria-busy={isBusy}>
            {outcomes.size === 0 || isBusy ? verb : `Try ${counted(left.length, "VM")} again`}
          </button>
        </div>
      </footer>
    </Dialog>
  );
}

function OutcomeList({ rows, outcomes }: { rows: readonly ListRow[]; outcomes: Outcomes }) {
  return (
    <dl class="outcomes" aria-live="polite">
      {rows.map(({ name, state, worker }) => {
        const error = outcomes.get(name);
        return (
          <>
            <dt>{name}</dt>
            <dd
              class={
                error === undefined ? "quiet" : `state ${error === null ? "good" : error.mayRepeat ? "wait" : "bad"}`
              }
            >
              {error === undefined && `${state.word}${worker && ` on ${worker}`}`}
              {error === null && "accepted"}
              {error && (
                <Prose text={`${error.mayRepeat ? "It may have been done. " : ""}${asSentence(error.message)}`} />
              )}
            </dd>
          </>
        );
      })}
    </dl>
  );
}
