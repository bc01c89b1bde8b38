/** The page about networks. */

import { useState } from "preact/hooks";
import type { Finding, NetworkRow, ProjectRow } from "../cluster-data.ts";
import { digits } from "../sentence.ts";
import { useShell } from "./action.ts";
import { asCheck, ClusterHead, flagWords, NamedRows, Opener, Read, Removal, Unread } from "./cluster-parts.tsx";
import { CallDialog, Check, CloseButton, Dialog, Field, Option, useForm } from "./dialog.tsx";
import { Advised, Command, Prose } from "./parts.tsx";
import { useRead, useOnce } from "./read.ts";

const columns = [
  { title: "Network", cell: ({ name }: NetworkRow) => <b>{name}</b> },
  {
    title: "Kind",
    cell: ({ kind, notes }: NetworkRow) => (
      <>
        {kind}
        {notes.map((note) => (
          <span class="why">
            <Prose text={note} />
          </span>
        ))}
      </>
    ),
  },
  { title: "Range", class: "whole", cell: ({ range }: NetworkRow) => range },
  { title: "Project", cell: ({ project }: NetworkRow) => project || "all" },
  {
    title: "Addresses in use",
    class: "number",
    cell: ({ vms, addresses }: NetworkRow) => `${digits(vms)} of ${digits(addresses)}`,
  },
];

export function Networks() {
  const read = useRead<readonly NetworkRow[]>("Network.Rows", {});
  const { open } = useShell();
  const actions = ({ name, version, vms, isPool }: NetworkRow) => (
    <>
      {!isPool && (
        <button class="small" aria-label={`Test ${name}`} onClick={() => open(<TestDialog name={name} />)}>
          Test
        </button>
      )}
      <Removal
        verb="Delete"
        noun="network"
        of={{ name, version }}
        call="Network.Delete"
        refusal={vms > 0 ? "VMs are in it." : ""}
      >
        No VM is in it. Its range becomes free for another network.
      </Removal>
    </>
  );
  return (
    <>
      <ClusterHead
        section="networks"
        lead="A network gives each of its VMs an address, which it keeps on every worker."
      >
        <Opener text="Create network" dialog={<CreateDialog />} />
      </ClusterHead>
      <NamedRows label="Networks" read={read} empty="There is no network." columns={columns} actions={actions} />
    </>
  );
}

function CreateDialog() {
  const [values, field] = useForm({});
  const [isPool, setPool] = useState(false);
  const projects = useRead<readonly ProjectRow[]>("Project.Rows", {});
  const { name = "", range = "", project, internal, encrypted, bridge = "", pool = "", vlan, gateway, dns } = values;
  const flags = { range, project, ...(isPool ? { bridge, pool, vlan, gateway, dns } : { internal, encrypted }) };
  const words = flagWords(flags, { switches: ["internal", "encrypted"], repeated: ["dns"] });
  const options = [
    { value: "", label: "All projects" },
    ...(projects.value ?? []).map((row) => ({ value: row.name, label: row.name })),
  ];
  return (
    <CallDialog
      title="Create a network"
      button="Create"
      call="Network.Create"
      fields={{ name, ...flags }}
      needs="admin"
      isReady={name !== "" && !(isPool && [range, bridge, pool].includes(""))}
      command={["network", "create", name || "NAME", ...words]}
    >
      <div class="fields">
        <Field label="Name" {...field("name")} />
        <Field label="Range" placeholder={isPool ? "10.0.0.0/24" : "a free one"} {...field("range")} />
        <Field label="For" options={options} {...field("project")} />
      </div>
      <Unread error={projects.error} what="the projects" />
      <fieldset>
        <legend>Kind</legend>
        <Option group="kind" isChosen={!isPool} onChoose={() => setPool(false)}>
          Private: a network of its own across all workers
        </Option>
        <Option group="kind" isChosen={isPool} onChoose={() => setPool(true)}>
          Pool: addresses in your LAN, on a bridge of the workers
        </Option>
      </fieldset>
      {isPool ? (
        <PoolFields field={field} />
      ) : (
        <>
          <Check label="Encrypt its packets between the machines" {...asCheck(field("encrypted"))} />
          <Check label="Internal: no outbound NAT, so its VMs reach only each other" {...asCheck(field("internal"))} />
        </>
      )}
    </CallDialog>
  );
}

function PoolFields({ field }: { field: ReturnType<typeof useForm>[1] }) {
  return (
    <>
      <div class="fields">
        <Field label="Bridge" placeholder="br0" {...field("bridge")} />
        <Field label="Pool" placeholder="10.0.0.100-10.0.0.199" {...field("pool")} />
      </div>
      <div class="fields">
        <Field label="Gateway" placeholder="none" {...field("gateway")} />
        <Field label="Name servers" placeholder="none" {...field("dns")} />
        <Field label="VLAN" placeholder="none" {...field("vlan")} />
      </div>
    </>
  );
}

function TestDialog({ name }: { name: string }) {
  // Call once and do not poll, because each call makes the workers send probes.
  const read = useOnce<readonly Finding[]>("Network.Check", { name });
  return (
    <Dialog title={`Test of network ${name}`}>
      <Read read={read} loading="The workers send probes to each other…">
        {(findings) =>
          findings.map(({ tone, text, next }) => (
            <div class="outcome">
              <Advised tone={tone} text={text} next={next} />
            </div>
          ))
        }
      </Read>
      <Command words={["network", "status", name]} />
      <div class="bar">
        <CloseButton label="Close" />
      </div>
    </Dialog>
  );
}
