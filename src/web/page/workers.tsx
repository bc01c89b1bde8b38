/** Shows workers with their capacity, and the page about workers. */

import { useState } from "preact/hooks";
import type { WorkerRow, WorkersPage } from "../page-data.ts";
import { asSentence, listed, memberHref } from "../sentence.ts";
import { useShell } from "./action.ts";
import { CallDialog, CloseButton, Dialog, Field } from "./dialog.tsx";
import { WorkerGraphs } from "./graphs.tsx";
import { ChangeButton, Command, Commands, Pager, Prose, StateWord } from "./parts.tsx";

const percent = (share: number) => ({ width: `${(100 * share).toFixed(2)}%` });

export function WorkerTable({ workers, isWhole = false }: { workers: readonly WorkerRow[]; isWhole?: boolean }) {
  return (
    <div class="wide">
      <table class="workers">
        <thead>
          <tr>
            <th>Worker</th>
            <th>State</th>
            <th class="map">Reserved memory</th>
            <th class="number">Free</th>
            <th class="number spare">Free CPUs</th>
            <th class="number spare">Free disk</th>
            {isWhole && (
              <th>
                <span class="unseen">Action</span>
              </th>
            )}
          </tr>
        </thead>
        <tbody>
          {workers.map((worker) => (
            <Worker key={worker.name} worker={worker} isWhole={isWhole} />
          ))}
        </tbody>
      </table>
    </div>
  );
}

function Worker({ worker, isWhole }: { worker: WorkerRow; isWhole: boolean }) {
  const { name, state, free, blocks, share } = worker;
  return (
    <tr>
      <td class="name">
        <a href={memberHref(name)} data-row>
          {name}
        </a>
        {isWhole && <span class="why">{worker.labels}</span>}
      </td>
      <td>
        <StateWord state={{ ...state, reason: state.reason || (isWhole ? worker.role : "") }} />
      </td>
      <td class="map">
        <div class="room" style={percent(share)}>
          {blocks.map((block) => (
            <a
              key={block.href}
              href={block.href}
              title={block.title}
              aria-label={block.title}
              tabIndex={-1}
              class={`${block.waits ? "wait" : ""} ${block.share * share < 0.04 ? "tiny" : ""}`}
              style={percent(block.share)}
            >
              <span>{block.label}</span>
            </a>
          ))}
        </div>
        <span class="why narrow" aria-hidden="true">
          {blocks.map(({ label }) => label).join(", ")}
        </span>
        {isWhole && <span class="why">{worker.offRefusal || worker.use}</span>}
      </td>
      <td class={`number ${free.memory && "free"}`}>{free.memory || "–"}</td>
      <td class="number spare">{free.cpus || "–"}</td>
      <td class="number spare">{free.disk || "–"}</td>
      {isWhole && (
        <td class="number">
          <WorkerButtons worker={worker} />
        </td>
      )}
    </tr>
  );
}

export function WorkerButtons({ worker, size = "small" }: { worker: WorkerRow; size?: string }) {
  const { open, action } = useShell();
  const { name: node, nodeId, isSilent, isDraining } = worker;
  if (isSilent && worker.isOff) return <span class="quiet">Taken as off</span>;
  if (isSilent)
    return (
      <ChangeButton
        class={size}
        needs="cluster"
        label={`${node} is off…`}
        refusal={worker.offRefusal}
        onClick={() => open(<OffDialog worker={worker} />)}
      >
        It is off…
      </ChangeButton>
    );
  if (isDraining)
    return (
      <ChangeButton
        class={size}
        needs="cluster"
        label={`Undrain ${node}`}
        onClick={() => action.run("Worker.SetAdmin", { node, nodeId, admin: "active" })}
      >
        Undrain
      </ChangeButton>
    );
  const dialog = (
    <CallDialog
      title={`Drain ${node}`}
      button="Drain"
      call="Worker.SetAdmin"
      fields={{ node, nodeId, admin: "draining" }}
      command={["worker", "drain", node]}
    >
      <p>
        All its VMs and services move to other workers, and it takes no new ones. VMs move live if they can; the others
        restart. One that fits on no other worker stays.
      </p>
    </CallDialog>
  );
  return (
    <ChangeButton class={size} needs="cluster" label={`Drain ${node}…`} onClick={() => open(dialog)}>
      Drain…
    </ChangeButton>
  );
}

function OffDialog({ worker: { name: node, nodeId, bound } }: { worker: WorkerRow }) {
  const [assert, setAssert] = useState("");
  return (
    <CallDialog
      title={`State that ${node} is off`}
      button="It is off"
      call="Worker.SetAdmin"
      fields={{ node, nodeId, admin: "draining", dead: true, assert }}
      confirm={node}
      isReady={assert.trim() !== ""}
      command={["worker", "drain", node, "--dead", "--assert", assert || "TEXT"]}
    >
      <p>
        Its VMs start elsewhere at once, except those whose only disk is there. If the machine still runs, they run
        twice: only your statement prevents that.
        {bound && ` These VMs are pinned to it, and no lease ends them: ${bound}.`}
      </p>
      <Field label="How do you know?" placeholder="powered off, checked by hand" value={assert} onInput={setAssert} />
    </CallDialog>
  );
}

interface JoinToken {
  readonly token: string;
  readonly addresses: readonly string[];
  readonly isComplete: boolean;
  readonly warning: string;
}

function JoinDialog({ name, seed, made }: { name: string; seed: string; made: JoinToken }) {
  const { token, addresses, isComplete, warning } = made;
  const local = ["--addr", "NEW-ADDRESS"];
  const steps = [
    ["node", "start", "--id", name, "--listen", "NEW-ADDRESS", "--data-dir", "DIRECTORY", "--daemon"],
    ["cluster", "join", addresses[0] ?? seed, "--token", token, ...local],
    ["worker", "register", ...local],
  ];
  return (
    <Dialog title={`Token for ${name}`}>
      <p>Install blixard on the new machine, and run there:</p>
      <Commands isWhole lines={isComplete ? [["join", token]] : steps} />
      <p class="quiet">
        {isComplete
          ? `The token contains the name ${name} and the address of the cluster: ${listed(addresses, "or")}.`
          : "NEW-ADDRESS is the address of the new machine, with a port."}{" "}
        It is valid once and for one hour, and cannot be shown again.
      </p>
      {warning && (
        <p>
          <Prose text={asSentence(warning)} />
        </p>
      )}
      <div class="bar">
        <CloseButton label="Close" />
      </div>
    </Dialog>
  );
}

function TokenDialog({ seed }: { seed: string }) {
  const { open } = useShell();
  const [name, setName] = useState("");
  const show = (made: JoinToken): void => open(<JoinDialog name={name} seed={seed} made={made} />);
  return (
    <CallDialog
      title="Add a worker"
      button="Make token"
      call="Cluster.CreateToken"
      needs="admin"
      fields={{ name }}
      isReady={name !== ""}
      command={["cluster", "token", name || "NAME"]}
      onDone={show}
    >
      <Field label="Name of the new node" value={name} onInput={setName} />
    </CallDialog>
  );
}

export function Workers({ page: { workers, paging, seed } }: { page: WorkersPage }) {
  const { open, frame } = useShell();
  const { admin, change } = frame.refusals;
  return (
    <>
      <div class="head">
        <h1>Workers</h1>
      </div>
      <section>
        {workers.length === 0 ? <Command words={["worker", "register"]} /> : <WorkerTable workers={workers} isWhole />}
        <Pager paging={paging} />
      </section>
      <WorkerGraphs names={workers.map(({ name }) => name)} />
      <section>
        <h2>Add a worker</h2>
        <p class="quiet">A new machine joins with one command, which contains a token.</p>
        <div class="bar note">
          <ChangeButton needs="admin" onClick={() => open(<TokenDialog seed={seed} />)}>
            Make token
          </ChangeButton>
          {change === "" && <span class="quiet">{admin}</span>}
        </div>
      </section>
    </>
  );
}
