/** The page about the targets of notifications. */

import { webhookFormats } from "../../core/state-machine/model/cluster/webhook-format.ts";
import type { TargetRow } from "../notify-data.ts";
import { useShell } from "./action.ts";
import { ClusterHead, flagWords, NamedRows, Opener, Removal } from "./cluster-parts.tsx";
import { CallDialog, CloseButton, Dialog, Field, Option, useForm } from "./dialog.tsx";
import { StateWord } from "./parts.tsx";
import { useRead } from "./read.ts";

const kinds = { webhook: "Webhook", mail: "Mail" };

const columns = [
  { title: "Target", cell: ({ name }: TargetRow) => <b>{name}</b> },
  { title: "State", cell: ({ state }: TargetRow) => <StateWord state={state} /> },
  { title: "Kind", class: "whole", cell: ({ kind }: TargetRow) => kind },
  { title: "Goes to", cell: ({ destination }: TargetRow) => destination },
  { title: "Interval", class: "number", cell: ({ every }: TargetRow) => every },
];

const actions = (target: TargetRow) => (
  <>
    <Opener text="Test" of={target.name} dialog={<TestDialog name={target.name} version={target.version} />} />
    <Opener text="Replace" of={target.name} dialog={<TargetDialog before={target} />} />
    <Removal verb="Remove" noun="target" topic="notify" of={target} call="Notify.Remove">
      {target.name} gets no further notifications.
    </Removal>
  </>
);

export function Notifications() {
  const read = useRead<readonly TargetRow[]>("Notify.Rows", {});
  const lead =
    "The cluster reports failed workers, VMs and backups to each target, and again when the trouble is over.";
  return (
    <>
      <ClusterHead section="notifications" lead={lead}>
        <Opener text="Add target" dialog={<TargetDialog />} />
      </ClusterHead>
      <NamedRows
        label="Targets"
        read={read}
        empty="There is no target, so nobody is notified of a failure."
        columns={columns}
        actions={actions}
      />
    </>
  );
}

/** Adds a target with a free name, or replaces all settings of the target `before`. */
function TargetDialog({ before }: { before?: TargetRow }) {
  const [values, field] = useForm(before ? { ...before.form, name: before.name } : { kind: "webhook" });
  const { name = "", kind, webhook, format, mail, from, smtp, every, authorities = "" } = values;
  const isMail = kind === "mail";
  const flags = isMail ? { mail, from, smtp, "smtp-user": values["smtp-user"], every } : { webhook, format, every };
  const password = isMail ? (values["password"] ?? "") : "";
  const files = { "password-file": password && "password.txt", "ca-file": authorities.trim() && "ca.pem" };
  const usualFormat = { value: "", label: before ? "as before, or by the address" : "by the address" };
  return (
    <CallDialog
      title={before ? `Replace the target ${name}` : "Add a target"}
      button={before ? "Replace" : "Add"}
      call="Notify.Set"
      needs="admin"
      fields={{ name, ...flags, password, authorities, isNew: before === undefined, version: before?.version }}
      isReady={name !== "" && Boolean(isMail ? mail : webhook)}
      command={["notify", "add", name || "NAME", ...flagWords({ ...flags, ...files }, { repeated: ["mail"] })]}
    >
      {before ? (
        <p>
          This replaces all settings. The web console cannot read{" "}
          {before.form["kind"] === "mail" ? "the sender and the login" : "the URL"}
          {before.hasAuthorities && ", nor the certificate authority,"} of {name}: enter what it needs again.
        </p>
      ) : (
        <Field label="Name" {...field("name")} />
      )}
      <fieldset>
        <legend>Send by</legend>
        {Object.entries(kinds).map(([one, title]) => (
          <Option group="kind" isChosen={one === kind} onChoose={() => field("kind").onInput(one)}>
            {title}
          </Option>
        ))}
      </fieldset>
      {isMail ? (
        <>
          <Field label="Recipients" placeholder="ops@example.org" {...field("mail")} />
          <Field label="Sender" placeholder="the first recipient" {...field("from")} />
          <Field label="Mail server" placeholder="smtp://127.0.0.1:25" {...field("smtp")} />
          <div class="fields">
            <Field label="User name" {...field("smtp-user")} />
            <Field label="Password" isSecret {...field("password")} />
          </div>
        </>
      ) : (
        <>
          <Field label="URL" placeholder="https://chat.example/hooks/SECRET" {...field("webhook")} />
          <Field label="Format" options={[usualFormat, ...webhookFormats]} {...field("format")} />
        </>
      )}
      <details open={before?.hasAuthorities}>
        <summary>Other settings</summary>
        <Field label="Interval" placeholder="1m" hint="The shortest time between two messages." {...field("every")} />
        <Field
          label="Certificate authority"
          isLong
          hint="In PEM. The target then requires TLS, and trusts no other authority."
          {...field("authorities")}
        />
      </details>
    </CallDialog>
  );
}

function TestDialog({ name, version }: { name: string; version: string }) {
  const { open } = useShell();
  return (
    <CallDialog<{ readonly nodeName: string }>
      title={`Test the target ${name}`}
      button="Send"
      call="Notify.Test"
      needs="admin"
      fields={{ name, version }}
      command={["notify", "test", name]}
      onDone={({ nodeName }) => open(<SentDialog name={name} node={nodeName} />)}
    >
      <p>
        The node that serves this web console sends a test message. Real ones come from the leader, which any voter can
        be.
      </p>
    </CallDialog>
  );
}

function SentDialog({ name, node }: { name: string; node: string }) {
  return (
    <Dialog title={`${name} has accepted the message`}>
      <p>{node} has sent it. Check that it has appeared: a chat service may accept a message and not show it.</p>
      <div class="bar">
        <CloseButton label="Close" />
      </div>
    </Dialog>
  );
}
