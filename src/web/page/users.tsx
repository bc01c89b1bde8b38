/** The page about users. */

import { useState } from "preact/hooks";
import type { Invitation, UserRow } from "../cluster-data.ts";
import { useShell } from "./action.ts";
import { ClusterHead, Opener, Read, Removal, Rows, Secret } from "./cluster-parts.tsx";
import { CallDialog, CloseButton, Dialog, Field, Option } from "./dialog.tsx";
import { timeText } from "./parts.tsx";
import { useRead } from "./read.ts";

const roles = {
  viewer: "reads, but sees no secrets, disks or screens",
  operator: "also changes VMs and images, backs up and restores",
  admin: "does everything, also on the workers",
};

const columns = [
  { title: "User", cell: ({ name }: UserRow) => <b>{name}</b> },
  { title: "Role", cell: ({ role }: UserRow) => role },
  { title: "Logs in by", cell: ({ access }: UserRow) => access },
];

const actions = (user: UserRow) => (
  <>
    <Opener text="Change role" of={user.name} dialog={<RoleDialog user={user} />} />
    <Opener text="New link" of={user.name} dialog={<LinkDialog name={user.name} />} />
    <Removal verb="Remove" noun="user" name={user.name} call="User.Remove">
      {user.name} is logged out everywhere at once, and loses all access to the cluster. The VMs of the user stay.
    </Removal>
  </>
);

export function Users() {
  return (
    <>
      <ClusterHead section="users" lead="Each user has one role for the page, the command line and the API.">
        <Opener text="Add user" dialog={<AddDialog />} />
      </ClusterHead>
      <section>
        <Read read={useRead<readonly UserRow[]>("User.Rows", {})} loading="Reading the users…">
          {(rows) => (
            <Rows
              label="Users"
              keyOf={({ name }) => name}
              empty="There is no user."
              rows={rows}
              columns={columns}
              actions={actions}
            />
          )}
        </Read>
      </section>
    </>
  );
}

function Roles({ role, setRole }: { role: string; setRole: (role: string) => void }) {
  return (
    <fieldset>
      <legend>Role</legend>
      {Object.entries(roles).map(([name, meaning]) => (
        <Option group="role" isChosen={name === role} onChoose={() => setRole(name)}>
          {name} <span class="quiet">{meaning}</span>
        </Option>
      ))}
    </fieldset>
  );
}

function AddDialog() {
  const { open } = useShell();
  const [name, setName] = useState("");
  const [role, setRole] = useState("viewer");
  return (
    <CallDialog<Invitation>
      title="Add a user"
      button="Add"
      call="User.Add"
      fields={{ name, role }}
      isReady={name !== ""}
      needs="admin"
      command={["user", "add", name || "NAME", "--role", role]}
      onDone={(invitation) => open(<InvitationDialog name={name} invitation={invitation} />)}
    >
      <Field label="Name" value={name} onInput={setName} />
      <Roles role={role} setRole={setRole} />
    </CallDialog>
  );
}

function RoleDialog({ user: { name, role: before } }: { user: UserRow }) {
  const [role, setRole] = useState(before);
  return (
    <CallDialog
      title={`Change the role of ${name}`}
      button="Change"
      call="User.SetRole"
      fields={{ name, role }}
      needs="admin"
      isReady={role !== before}
      command={["user", "set", name, "--role", role]}
    >
      <Roles role={role} setRole={setRole} />
    </CallDialog>
  );
}

function LinkDialog({ name }: { name: string }) {
  const { open } = useShell();
  return (
    <CallDialog<Invitation>
      title={`New link for ${name}`}
      button="Make link"
      call="User.Invite"
      fields={{ name }}
      needs="admin"
      command={["user", "token", name]}
      onDone={(invitation) => open(<InvitationDialog name={name} invitation={invitation} />)}
    >
      <p>With it, {name} sets a new password, or logs in on a further machine. It replaces a link that was not used.</p>
    </CallDialog>
  );
}

function InvitationDialog({
  name,
  invitation: { link, token, expiresAtMs },
}: {
  name: string;
  invitation: Invitation;
}) {
  return (
    <Dialog title={`Invitation for ${name}`} showsSecret>
      <p>
        Send one of these to {name} in private. The invitation works once, until {timeText(expiresAtMs)}, and cannot be
        shown again.
      </p>
      {link !== "" && <Secret label="Link that sets a password" text={link} />}
      <Secret label="Token for blixard login" text={token} />
      <div class="bar">
        <CloseButton label="Close" />
      </div>
    </Dialog>
  );
}
