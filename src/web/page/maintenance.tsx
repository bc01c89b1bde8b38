/** The page about rounds of maintenance. It starts only reboots; a round with a command needs the command line. */

import { useState } from "preact/hooks";
import { patchCommand } from "../../client/settings/patch-command.ts";
import type { RoundData, RoundPlan } from "../cluster-data.ts";
import type { State } from "../page-data.ts";
import { ClusterHead, flagWords, Opener, Read, Rows, Unread } from "./cluster-parts.tsx";
import { CallDialog, Check, Field } from "./dialog.tsx";
import { Command, Prose, StateWord } from "./parts.tsx";
import { useRead } from "./read.ts";

type Machine = RoundData["machines"][number];

const fallbacks = [
  { value: "stop", label: "prevents the round" },
  { value: "restart", label: "restarts on another worker" },
  { value: "shutdown", label: "shuts down with its machine" },
];
/** The plan is refreshed rarely, because each refresh queries all members. */
const planEveryMs = 10_000;

const columns = [
  { title: "Machine", class: "short", cell: ({ name }: Machine) => <b>{name}</b> },
  { title: "Step", cell: ({ state }: { state: State }) => <StateWord state={state} /> },
];

const actions = ({ name, nodeId, isLeftDrained }: Machine) =>
  isLeftDrained && (
    <Opener text="Undrain" of={name} needs="change" dialog={<ReturnDialog node={name} nodeId={nodeId} />} />
  );

export function Maintenance() {
  const read = useRead<RoundData>("Maintenance.Get", {}, 1_000);
  return (
    <>
      <ClusterHead section="maintenance" lead="A round reboots one machine at a time, while its VMs run elsewhere.">
        {read.value?.isRunning ? (
          <Opener text="Stop round" dialog={<StopDialog version={read.value.version} />} />
        ) : (
          <Opener text="Start round" dialog={<StartDialog />} />
        )}
      </ClusterHead>
      <section>
        <Read read={read} loading="Reading the round…">
          {(round) => <Round {...round} />}
        </Read>
      </section>
      <section>
        <h2>Install updates in a round</h2>
        <p class="quiet">
          The web console starts no programs on the machines. Start such a round in a terminal, and follow it here:
        </p>
        <div class="note">
          <Command words={["cluster", "maintain", "--run", patchCommand, "--reboot"]} />
        </div>
      </section>
    </>
  );
}

function Round({ state, what, machines }: RoundData) {
  if (state === null) return <p class="quiet">There has been no round.</p>;
  return (
    <>
      <div class="outcome round" role="status">
        <h2 class={`state ${state.tone}`}>{state.word}</h2>
        <p class="quiet">{what}</p>
        <p>
          <Prose text={state.reason} />
        </p>
      </div>
      <Rows label="Machines" rows={machines} keyOf={({ name }) => name} empty="" columns={columns} actions={actions} />
    </>
  );
}

function StartDialog() {
  const read = useRead<readonly string[]>("Maintenance.Members", {});
  const members = read.value ?? [];
  const [omitted, setOmitted] = useState<readonly string[]>([]);
  const [fallback, setFallback] = useState("stop");
  const chosen = members.filter((name) => !omitted.includes(name));
  const fields = {
    only: omitted.length === 0 ? "" : chosen.join(),
    "if-not-live": fallback === "stop" ? "" : fallback,
  };
  const plan = useRead<RoundPlan>("Maintenance.Plan", chosen.length === 0 ? null : fields, planEveryMs);
  const choose = (name: string) => (isChosen: boolean) =>
    setOmitted(isChosen ? omitted.filter((other) => other !== name) : [...omitted, name]);
  return (
    <CallDialog
      title="Start a round of reboots"
      button="Start"
      call="Maintenance.Start"
      fields={fields}
      needs="admin"
      isReady={chosen.length > 0 && plan.value?.problems.length === 0}
      command={["cluster", "maintain", "--reboot", ...flagWords(fields)]}
    >
      <fieldset>
        <legend>Machines</legend>
        <Unread error={read.error} />
        <div class="checks">
          {members.map((name) => (
            <Check key={name} label={name} isChecked={!omitted.includes(name)} onChange={choose(name)} />
          ))}
        </div>
      </fieldset>
      <Field label="A VM that cannot move live" options={fallbacks} value={fallback} onInput={setFallback} />
      {chosen.length > 0 && (
        <Read read={plan} loading="Planning…">
          {(value) => <Plan {...value} />}
        </Read>
      )}
    </CallDialog>
  );
}

function Plan({ order, moves, notes, problems }: RoundPlan) {
  return (
    <div class="round-plan">
      {problems.map((problem) => (
        <p class="state bad">
          <Prose text={problem} />
        </p>
      ))}
      <p>
        Order: {order.join(", ")}. {moves.length === 0 && "No VM needs to move."}
      </p>
      {moves.length > 0 && (
        <dl>
          {moves.map(({ name, state }) => (
            <>
              <dt>{name}</dt>
              <dd>
                <StateWord state={state} />
              </dd>
            </>
          ))}
        </dl>
      )}
      {notes.map((note) => (
        <p class="quiet">{note}</p>
      ))}
    </div>
  );
}

function StopDialog({ version }: { version: string }) {
  return (
    <CallDialog
      title="Stop the round"
      button="Stop"
      call="Maintenance.Stop"
      fields={{ version }}
      needs="admin"
      command={["cluster", "maintain", "--stop"]}
    >
      <p>
        No further machine is touched. A command or a reboot that has begun continues, and its machine stays drained.
      </p>
    </CallDialog>
  );
}

function ReturnDialog({ node, nodeId }: { node: string; nodeId: string }) {
  return (
    <CallDialog
      title={`Undrain ${node}`}
      button="Undrain"
      call="Maintenance.Return"
      fields={{ node, nodeId }}
      command={["worker", "undrain", node, "--return"]}
    >
      <p>Do this when the machine is well. It takes VMs again, and those that have left it move back live.</p>
    </CallDialog>
  );
}
