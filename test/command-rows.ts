/**
 * The commands that row O1 requires, and how each is tested. The list is independent of `src`, so a command that
 * disappears is noticed.
 */

interface CommandRow {
  /** `played` in `proofs/simulation/bad-days/bad-commands.ts`, or why the table of bad days does not need it. */
  readonly badDay: string;
  /** Why `slow/week` does not give it. Without a reason, it must succeed there. */
  readonly notInWeek?: string;
  /**
   * Without it, the command needs a certain moment, and has its place in the scenario of
   * `system/support/every-command.ts`.
   */
  readonly example?: Example;
}

/** It runs in a cluster whose worker `n1` runs the VM `web`, and must leave both as they are. */
interface Example {
  readonly line: string;
  /** What its output with `--json` must contain. */
  readonly json: object;
}

export const played = "played";
const harmless = "it changes no member, shard, worker or copy, and moves no VM";
const creates = "it makes something new";
const delegates = "it gives commands that have rows";
const changesAllCopies = "it changes the same disk in all copies";

export const commandRows: Readonly<Record<string, CommandRow>> = {
  apply: { badDay: delegates },
  "backup:files": {
    badDay: harmless,
    notInWeek: "It reads only a backup. backup-files.test.ts gives it those of several disks and file systems.",
  },
  "backup:list": { badDay: harmless },
  "backup:prune": { badDay: harmless },
  "backup:remove": { badDay: harmless },
  "backup:run": { badDay: harmless },
  "backup:schedule": { badDay: harmless },
  "backup:test": { badDay: harmless },
  "cluster:backup": { badDay: harmless },
  "cluster:balance": { badDay: delegates },
  "cluster:failover": { badDay: harmless },
  "cluster:guest-access": {
    badDay: harmless,
    notInWeek: "Its rule needs nodes with addresses of their own, which node-wall.test.ts gives them.",
  },
  "cluster:health": { badDay: harmless },
  "cluster:init": { badDay: creates },
  "cluster:join": { badDay: played },
  "cluster:leave": { badDay: played },
  "cluster:maintain": { badDay: played },
  "cluster:members": { badDay: harmless },
  "cluster:prefer": { badDay: played },
  "cluster:promote": { badDay: played },
  "cluster:readdress": {
    badDay: played,
    notInWeek: "first-steps.test.ts moves a cluster with a network and a replica to another subnet.",
  },
  "cluster:recover": { badDay: "it is for a quorum that is lost already" },
  "cluster:remove": { badDay: played },
  "cluster:replace": { badDay: played },
  "cluster:restore": { badDay: "it is for a quorum that is lost already" },
  "cluster:rotate-ca": { badDay: harmless },
  "cluster:secure": { badDay: harmless },
  "cluster:shards": { badDay: "`shard-days.test.ts` plays it" },
  "cluster:shutdown": {
    badDay: "it stops or starts VMs where they are; `cluster-shutdown.test.ts` has a dead machine",
    notInWeek: "power-failure.test.ts gives it to three machines, whose guest has a replica.",
  },
  "cluster:startup": {
    badDay: "it stops or starts VMs where they are; `cluster-shutdown.test.ts` has a dead machine",
    notInWeek: "It follows `cluster shutdown`, as in power-off.test.ts.",
  },
  "cluster:status": { badDay: harmless },
  "cluster:token": { badDay: harmless },
  "cluster:transfer": { badDay: played },
  "cluster:upgrade": { badDay: harmless },
  "cluster:validate": {
    badDay: "it changes only guests of its own; `validate.test.ts` has a dead machine",
    notInWeek: "It uses no VM of the week, and validate.test.ts runs it beside one.",
  },
  "cluster:verify": { badDay: harmless },
  "cluster:voters": { badDay: played },
  "cluster:wait": { badDay: harmless },
  "cluster:web": { badDay: harmless },
  completion: { badDay: harmless, notInWeek: "It prints a script, and asks no cluster." },
  "context:list": { badDay: harmless },
  "context:remove": { badDay: harmless },
  demo: { badDay: harmless, notInWeek: "It founds a cluster of its own." },
  events: { badDay: harmless },
  export: { badDay: harmless },
  "image:import": { badDay: harmless },
  "image:inspect": { badDay: harmless },
  "image:list": { badDay: harmless },
  "image:pull": { badDay: harmless },
  "image:remove": { badDay: harmless },
  init: {
    badDay: creates,
    notInWeek:
      "The week begins with the single steps. first-steps.test.ts and tutorial.test.ts begin with this command.",
  },
  inventory: { badDay: harmless, example: { line: "inventory", json: { all: { hosts: [] } } } },
  join: { badDay: delegates, notInWeek: "It belongs to `init`." },
  "kv:batch": { badDay: harmless },
  "kv:cas": { badDay: harmless },
  "kv:delete": { badDay: harmless },
  "kv:get": { badDay: harmless },
  "kv:limit": { badDay: harmless },
  "kv:ls": { badDay: harmless },
  "kv:put": { badDay: harmless },
  "kv:put-if-absent": { badDay: harmless },
  "kv:watch": { badDay: harmless },
  login: { badDay: harmless },
  model: { badDay: harmless, notInWeek: "It explores a specification, and asks no cluster." },
  "network:create": { badDay: harmless },
  "network:delete": { badDay: harmless },
  "network:list": { badDay: harmless },
  "network:status": { badDay: harmless },
  "node:config": { badDay: harmless },
  "node:end-vms": { badDay: harmless },
  "node:identity": { badDay: harmless },
  "node:list": { badDay: harmless },
  "node:reload": { badDay: harmless },
  "node:start": { badDay: harmless },
  "node:status": { badDay: harmless },
  "node:stop": { badDay: harmless },
  "node:unfence": {
    badDay: harmless,
    notInWeek: "It undoes the first half of an upgrade. The week has one version, at the newest level.",
  },
  "notify:add": { badDay: harmless, notInWeek: "notifications.test.ts has the receivers." },
  "notify:list": { badDay: harmless, notInWeek: "notifications.test.ts has the receivers." },
  "notify:remove": { badDay: harmless, notInWeek: "notifications.test.ts has the receivers." },
  "notify:test": { badDay: harmless, notInWeek: "notifications.test.ts has the receivers." },
  "pool:add": { badDay: creates },
  "pool:confirm": { badDay: harmless },
  "pool:list": { badDay: harmless },
  "pool:remove": { badDay: harmless },
  "project:create": { badDay: harmless },
  "project:delete": { badDay: harmless },
  "project:list": { badDay: harmless },
  "project:set": { badDay: harmless },
  "provider:install": {
    badDay: harmless,
    notInWeek: "It writes files, and asks no cluster. provider.test.ts runs OpenTofu.",
  },
  "raft:status": { badDay: harmless },
  "reservation:list": { badDay: harmless },
  "service:list": { badDay: harmless },
  "service:logs": { badDay: harmless },
  "service:migrate": { badDay: delegates },
  "service:remove": { badDay: harmless },
  "service:restart": { badDay: harmless },
  "service:start": { badDay: harmless },
  "service:status": { badDay: harmless },
  "service:stop": { badDay: harmless },
  simulate: { badDay: harmless, notInWeek: "It runs simulated clusters only." },
  "snapshot:create": { badDay: harmless },
  "snapshot:delete": { badDay: harmless },
  "snapshot:list": { badDay: harmless },
  "snapshot:restore": { badDay: "its purpose is to replace the data, and it keeps the former disk" },
  "task:cancel": { badDay: harmless },
  "task:list": { badDay: harmless },
  "task:logs": { badDay: harmless },
  "task:remove": { badDay: harmless },
  "task:status": { badDay: harmless },
  "task:submit": { badDay: harmless },
  "task:wait": { badDay: harmless },
  top: { badDay: harmless },
  "trace:check-export": { badDay: harmless },
  "trace:checkpoint": { badDay: harmless },
  "trace:export": { badDay: harmless },
  "trace:show": { badDay: harmless },
  "user:add": { badDay: harmless },
  "user:list": { badDay: harmless },
  "user:remove": { badDay: harmless },
  "user:reset-factor": { badDay: harmless, notInWeek: "Its users have no browser. second-factor.test.ts has one." },
  "user:revoke": { badDay: harmless },
  "user:set": { badDay: harmless },
  "user:token": { badDay: harmless },
  "user:tokens": { badDay: harmless },
  verify: { badDay: harmless },
  "vm:backup": { badDay: harmless },
  "vm:clone": { badDay: creates },
  "vm:console": { badDay: harmless },
  "vm:create": { badDay: creates },
  "vm:delete": { badDay: played },
  "vm:exec": { badDay: harmless },
  "vm:export": { badDay: harmless },
  "vm:history": {
    badDay: harmless,
    example: { line: "vm history web", json: { vm: { names: ["web"] }, gaps: [] } },
  },
  "vm:import": { badDay: creates },
  "vm:inspect": { badDay: harmless, example: { line: "vm inspect web", json: { vm: { name: "web" } } } },
  "vm:kill": { badDay: harmless },
  "vm:list": { badDay: harmless, example: { line: "vm list", json: { vms: [{ name: "web" }] } } },
  "vm:logs": { badDay: harmless },
  "vm:migrate": { badDay: played },
  "vm:pause": { badDay: harmless },
  "vm:plan": {
    badDay: harmless,
    example: { line: "vm plan next --driver process", json: { fits: true, strategy: "most-available" } },
  },
  "vm:rename": { badDay: harmless },
  "vm:resize": { badDay: changesAllCopies },
  "vm:restart": { badDay: played },
  "vm:restore": { badDay: "its purpose is to replace the data, and it keeps the former disk" },
  "vm:resume": { badDay: harmless },
  "vm:set": { badDay: played },
  "vm:ssh": {
    badDay: harmless,
    notInWeek: "No guest of the week has an SSH server. tutorial.test.ts uses it through a failover and a restore.",
  },
  "vm:start": { badDay: played },
  "vm:status": { badDay: harmless, example: { line: "vm status web", json: { name: "web" } } },
  "vm:stop": { badDay: harmless },
  "vm:top": {
    badDay: harmless,
    example: { line: "vm top web", json: { name: "web", range: "hour", missing: [] } },
  },
  "vm:vnc": { badDay: harmless },
  "vm:wait": { badDay: harmless },
  "volume:acknowledge": { badDay: "it gives up only the version that a scrub has kept, and says so" },
  "volume:attach": { badDay: changesAllCopies },
  "volume:create": { badDay: creates },
  "volume:delete": { badDay: changesAllCopies },
  "volume:detach": { badDay: changesAllCopies },
  "volume:forget": { badDay: played },
  "volume:import": {
    badDay: creates,
    notInWeek: "It follows a recovery that has lost a VM, as in keep-disks.test.ts.",
  },
  "volume:list": { badDay: harmless },
  web: { badDay: harmless },
  "worker:drain": { badDay: played },
  "worker:list": { badDay: harmless },
  "worker:register": { badDay: played },
  "worker:remove": { badDay: played },
  "worker:status": { badDay: harmless },
  "worker:top": {
    badDay: harmless,
    example: { line: "worker top n1 --range week", json: { name: "n1", range: "week", missing: [] } },
  },
  "worker:undrain": { badDay: played },
};

export const examples = Object.values(commandRows).flatMap(({ example }) => example ?? []);

export const idsNotInWeek = Object.keys(commandRows).filter((id) => commandRows[id]?.notInWeek !== undefined);
