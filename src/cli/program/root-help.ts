/** `blixard --help`: what blixard is, the first steps, then all topics and commands, grouped by who needs them. */

const purpose =
  "blixard runs VMs on a Raft cluster, and checks every decision that its nodes record against a TLA+ specification.";

export const firstSteps = [
  ["blixard init", "Create a cluster here."],
  ["blixard vm create box --image debian:13 --wait", "Start a VM with Debian."],
  ["blixard vm ssh box", "Log in to it."],
  ["blixard cluster token n2", "Invite a second machine."],
  ["blixard join TOKEN", "Run this on that machine."],
] as const;

/** Topics in the help. */
export const topics = [
  { name: "backup", description: "Scheduled backups." },
  { name: "cluster", description: "Create, monitor and change a cluster." },
  { name: "context", description: "Clusters to which you have logged in." },
  { name: "image", description: "Images from which VMs boot." },
  { name: "kv", description: "The replicated key-value store." },
  { name: "network", description: "Private networks for VMs." },
  { name: "node", description: "Daemons, one on each machine." },
  { name: "notify", description: "Notifications about failures, by webhook or mail." },
  { name: "pool", description: "Directories on workers, and Ceph, for the disks of VMs." },
  { name: "project", description: "Groups of VMs, services and tasks that share limits." },
  { name: "provider", description: "The provider for OpenTofu and Terraform." },
  { name: "raft", description: "The status of Raft groups." },
  { name: "reservation", description: "Resources that VMs reserve on workers." },
  { name: "service", description: "Programs that workers run and supervise." },
  { name: "snapshot", description: "Snapshots of the disks of VMs." },
  { name: "task", description: "Batch jobs that workers run to completion." },
  { name: "trace", description: "Traces of the decisions of daemons." },
  { name: "user", description: "People and programs that may use the cluster." },
  { name: "vm", description: "Virtual machines." },
  { name: "volume", description: "Additional disks of VMs, and the copies of all disks." },
  { name: "worker", description: "Nodes that run VMs." },
];

/** Each topic, and each command without a topic, is in exactly one group. */
export const helpGroups: Readonly<Record<string, readonly string[]>> = {
  "FOR USERS OF VMS": ["vm", "image", "volume", "snapshot", "network", "apply", "export", "inventory", "web", "top"],
  "FOR ADMINISTRATORS": [
    "init",
    "join",
    "cluster",
    "node",
    "worker",
    "pool",
    "backup",
    "notify",
    "user",
    "project",
    "reservation",
    "events",
  ],
  "FOR DEVELOPERS OF APPLICATIONS": ["service", "task", "kv", "provider"],
  "FOR AUDITORS AND RESEARCHERS": ["verify", "trace", "model", "simulate", "raft"],
  "FOR EVERYONE": ["login", "context", "completion", "demo"],
};

const width = 80;

/** `summaries` has the description of each topic and command by its name. */
export function rootHelp(summaries: ReadonlyMap<string, string>): string {
  const nameWidth = Math.max(...[...summaries.keys()].map((name) => name.length));
  const stepWidth = Math.max(...firstSteps.map(([command]) => command.length));
  const groups = Object.entries(helpGroups).map(([heading, names]) => [
    heading,
    ...names.flatMap((name) => rowOf(name.padEnd(nameWidth), summaries.get(name) ?? "")),
  ]);
  return [
    wrapped(purpose, width),
    ["FIRST STEPS", ...firstSteps.flatMap(([command, meaning]) => rowOf(command.padEnd(stepWidth), meaning))],
    ...groups,
    ["USAGE", "  $ blixard [TOPIC] COMMAND [FLAGS]", "  Add --help to a topic or a command for details."],
  ]
    .map((lines) => lines.join("\n"))
    .join("\n\n");
}

/** Returns the lines of a row with two columns. The second column wraps. */
function rowOf(name: string, text: string): readonly string[] {
  const head = `  ${name}  `;
  return wrapped(text, width - head.length).map((line, at) => (at === 0 ? head : " ".repeat(head.length)) + line);
}

function wrapped(text: string, columns: number): readonly string[] {
  return text.match(new RegExp(`\\S.{0,${columns - 1}}(?=\\s|$)`, "g")) ?? [""];
}
