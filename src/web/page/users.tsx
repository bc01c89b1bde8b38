/** The page about users. */

import { useState } from "preact/hooks";
import { rightsInWords } from "../../core/state-machine/texts/rights-text.ts";
import type { Invitation, ProjectRow, TokenRow, UserRow } from "../cluster-data.ts";
import { useShell } from "./action.ts";
import { ClusterHead, NamedRows, Opener, Removal, Rows, Secret, Unread } from "./cluster-parts.tsx";
import { CallDialog, Check, CloseButton, Dialog, Field, Option } from "./dialog.tsx";
import { timeText } from "./parts.tsx";
import { useRead } from "./read.ts";

const roles = {
  viewer: "reads, but sees no secrets, disks or screens",
  operator: "also changes VMs and images, backs up and restores",
  admin: "does everything, also on the workers",
};

const columns = [
  { title: "User", cell: ({ name }: UserRow) => <b>{name}</b> },
  { title: "Role", cell: (user: UserRow) => rightsInWords(user) },
  { title: "Logs in by", cell: ({ access }: UserRow) => access },
];

const actions = (user: UserRow) => (
  <>
    <Opener text="Change role" of={user.name} dialog={<RoleDialog user={user} />} />
    <Opener text="New link" of={user.name} dialog={<LinkDialog user={user} />} />
    {user.hasFactor && <Opener text="Reset factor" of={user.name} dialog={<ResetDialog user={user} />} />}
    <Removal verb="Remove" noun="user" of={user} call="User.Remove">
      {user.name} is logged out everywhere at once, and loses all access to the cluster. The VMs of the user stay.
    </Removal>
  </>
);

const tokenColumns = [
  { title: "Token", cell: ({ id }: TokenRow) => <code>{id}</code> },
  { title: "User", cell: ({ user }: TokenRow) => user },
  { title: "Role", cell: ({ rights }: TokenRow) => rights },
  { title: "Label", cell: ({ label }: TokenRow) => label },
  {
    title: "Expires",
    cell: ({ expiresAtMs, isExpired }: TokenRow) => (isExpired ? "expired" : new Date(expiresAtMs).toLocaleString()),
  },
];

const tokenActions = (token: TokenRow) => (
  <Opener text="Revoke" of={token.id} dialog={<RevokeDialog token={token} />} />
);

export function Users() {
  const read = useRead<readonly UserRow[]>("User.Rows", {});
  return (
    <>
      <ClusterHead section="users" lead="Each user has one role for the web console, the command line and the API.">
        <Opener text="Add user" dialog={<AddDialog />} />
      </ClusterHead>
      <NamedRows label="Users" read={read} empty="There is no user." columns={columns} actions={actions} />
      {read.value !== null && (
        <section>
          <h2>API tokens</h2>
          <Rows
            label="API tokens"
            keyOf={({ id }) => id}
            empty="There is no API token. An admin creates one on the command line: blixard user token NAME --api"
            rows={read.value.flatMap(({ tokens }) => tokens)}
            columns={tokenColumns}
            actions={tokenActions}
          />
        </section>
      )}
    </>
  );
}

function ResetDialog({ user: { name, version } }: { user: UserRow }) {
  return (
    <CallDialog
      title={`Reset the second factor of ${name}`}
      button="Reset"
      call="User.ResetFactor"
      fields={{ name, version }}
      confirm={name}
      needs="admin"
      command={["user", "reset-factor", name]}
    >
      <p>Whoever knows the password can then set up another one. Make sure that it is {name} who asks for this.</p>
    </CallDialog>
  );
}

function RevokeDialog({ token: { user, id, label } }: { token: TokenRow }) {
  return (
    <CallDialog
      title={`Revoke the API token ${label || id} of ${user}`}
      button="Revoke"
      call="User.RevokeToken"
      fields={{ name: user, token: id }}
      needs="admin"
      command={["user", "revoke", user, id]}
    >
      <p>Programs that use this token lose their access at once, and their streams end. This cannot be undone.</p>
    </CallDialog>
  );
}

interface ProjectsProps {
  readonly projects: readonly string[];
  readonly setProjects: (projects: readonly string[]) => void;
}

function ProjectChoice({ projects, setProjects }: ProjectsProps) {
  const { value, error } = useRead<readonly ProjectRow[]>("Project.Rows", {});
  const names = value?.map(({ name }) => name) ?? [];
  if (names.length === 0) return <Unread error={error} what="the projects" />;
  const choose = (name: string, isChecked: boolean): void =>
    setProjects(names.filter((one) => (one === name ? isChecked : projects.includes(one))));
  return (
    <fieldset>
      <legend>Only in these projects</legend>
      {names.map((name) => (
        <Check label={name} isChecked={projects.includes(name)} onChange={(isChecked) => choose(name, isChecked)} />
      ))}
      <p class="quiet">Without a project, the role holds for the whole cluster.</p>
    </fieldset>
  );
}

/** The fields and the flags that give a role. An admin has no projects. */
function useRights(before: Pick<UserRow, "role" | "projects">) {
  const [role, setRole] = useState(before.role);
  const [chosen, setProjects] = useState(before.projects);
  const projects = role === "admin" ? [] : chosen;
  const allProjects = projects.length === 0 && before.projects.length > 0;
  return {
    fields: { role, projects: projects.join(), allProjects },
    flags: [
      "--role",
      role,
      ...projects.flatMap((name) => ["--project", name]),
      ...(allProjects ? ["--all-projects"] : []),
    ],
    isChanged: rightsInWords({ role, projects }) !== rightsInWords(before),
    choices: (
      <>
        <Roles role={role} setRole={setRole} />
        {role !== "admin" && <ProjectChoice projects={projects} setProjects={setProjects} />}
      </>
    ),
  };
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
  const rights = useRights({ role: "viewer", projects: [] });
  return (
    <CallDialog<Invitation>
      title="Add a user"
      button="Add"
      call="User.Add"
      fields={{ name, ...rights.fields }}
      isReady={name !== ""}
      needs="admin"
      command={["user", "add", name || "NAME", ...rights.flags]}
      onDone={(invitation) => open(<InvitationDialog name={name} invitation={invitation} />)}
    >
      <Field label="Name" value={name} onInput={setName} />
      {rights.choices}
    </CallDialog>
  );
}

function RoleDialog({ user }: { user: UserRow }) {
  const { name, version } = user;
  const rights = useRights(user);
  return (
    <CallDialog
      title={`Change the role of ${name}`}
      button="Change"
      call="User.SetRole"
      fields={{ name, version, ...rights.fields }}
      needs="admin"
      isReady={rights.isChanged}
      command={["user", "set", name, ...rights.flags]}
    >
      {rights.choices}
    </CallDialog>
  );
}

function LinkDialog({ user: { name, version } }: { user: UserRow }) {
  const { open } = useShell();
  return (
    <CallDialog<Invitation>
      title={`New link for ${name}`}
      button="Make link"
      call="User.Invite"
      fields={{ name, version }}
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
