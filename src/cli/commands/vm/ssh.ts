import { Args, Flags, type Interfaces } from "@oclif/core";
import { UserError } from "../../../base/errors.ts";
import { wordsBehind } from "../../flags/arguments.ts";
import { completes } from "../../../client/settings/completes.ts";
import { parseName } from "../../../client/values/name.ts";
import { DaemonCommand } from "../../session/command.ts";
import { loginUserOf } from "../../../client/importers/image-catalogue.ts";
import { identityFiles } from "../../../client/settings/own-ssh-keys.ts";
import {
  hostBlock,
  identityOptions,
  knownHostsFile,
  serverWaitMs,
  tunnelOptions,
} from "../../work/consoles/ssh-settings.ts";
import { type Tunnel, openTunnel, runSsh } from "../../work/consoles/vm-ssh.ts";
import { listWorkloads } from "../../../client/vms/workload-list.ts";
import { findHomeDirectory } from "../../../base/os/user-account.ts";
import type { VmView } from "../../../transport/messages.generated.ts";

type Given = Interfaces.InferredFlags<typeof VmSsh.flags & typeof VmSsh.baseFlags>;

const quietMs = 5_000;

export default class VmSsh extends DaemonCommand {
  static override summary = "Log in to a VM with ssh, through the daemons.";
  static override description =
    "The VM needs an SSH server at port 22, but no published port. The command waits for this server for 2 minutes, or for --timeout, and ends with the exit status of ssh. As with ssh, the shell of the guest interprets COMMAND. Host keys are stored by the uuid of the VM in ~/.config/blixard/known_hosts.";
  static override usage = "vm ssh [USER@]NAME [-i FILE] [-o OPTION] [-t] [-- COMMAND...]";
  static override examples = [
    "<%= config.bin %> vm ssh box",
    "<%= config.bin %> vm ssh root@box -- systemctl is-system-running",
    "<%= config.bin %> vm ssh --config > ~/.ssh/blixard.conf",
  ];
  static override strict = false;
  static override args = {
    name: completes("vm", Args.string({ description: "Name of the VM. USER@ before it names the user in the guest." })),
  };
  static override flags = {
    identity: Flags.string({ char: "i", description: "File with the private SSH key.", helpValue: "FILE" }),
    option: Flags.string({
      char: "o",
      description: "Option for ssh, such as ForwardAgent=yes. Can be repeated.",
      multiple: true,
      multipleNonGreedy: true,
      helpValue: "OPTION",
    }),
    tty: Flags.boolean({ char: "t", description: "Give COMMAND a terminal." }),
    config: Flags.boolean({
      description: "Print lines for ~/.ssh/config with which ssh, scp, rsync and Ansible reach this VM, or all VMs.",
      exclusive: ["stdio", "identity", "option", "tty"],
    }),
    stdio: Flags.boolean({
      description: "Connect stdin and stdout with the SSH server, as the ProxyCommand of these lines does.",
      exclusive: ["identity", "option", "tty"],
    }),
    uuid: Flags.string({ description: "Refuse a VM with another uuid.", dependsOn: ["stdio"], helpValue: "UUID" }),
  };

  override async run(): Promise<number> {
    const { flags, raw } = await this.parse(VmSsh);
    const [target, ...command] = wordsBehind(raw, 0);
    if ((flags.config || flags.stdio) && command.length > 0)
      throw new UserError("INVALID_ARGUMENT", "--config and --stdio take no command", { next: "Name one VM." });
    if (target === undefined && flags.config) return this.#printConfig(flags, undefined, undefined);
    if (target === undefined)
      throw new UserError("INVALID_ARGUMENT", "no VM is named", { next: "For example: blixard vm ssh box" });
    const [, user, named = ""] = /^(?:(\w[\w.-]*)@)?(.*)$/s.exec(target) ?? [];
    const name = parseName(named, "VM");
    if (flags.config) return this.#printConfig(flags, name, user);
    if (flags.stdio) {
      await this.#tunnel(flags, name, flags.uuid ?? "").then((tunnel) => tunnel(process.stdin, process.stdout));
      process.stdin.destroy();
      return 0;
    }
    const vm = await this.#vm(flags, name);
    const login = user ?? loginUserOf(vm.image);
    const own = identityOptions(vm, knownHostsFile()).map((option) => option.join("="));
    const args = [
      // The user's options come first, because `ssh` uses the first value of each option.
      ...[...(flags.option ?? []), ...own].flatMap((option) => ["-o", option]),
      ...(login === undefined ? [] : ["-l", login]),
      ...(flags.identity === undefined ? ownKeys() : [flags.identity]).flatMap((file) => ["-i", file]),
      ...(flags.tty ? ["-t"] : []),
      "--",
      name,
      ...command,
    ];
    const result = await runSsh({ tunnel: await this.#tunnel(flags, name, vm.uuid), args, captures: flags.json });
    if (flags.json) await this.print(flags, { json: result, text: () => null });
    return result.code;
  }

  async #vm(flags: Given, name: string): Promise<VmView> {
    const { vm } = await this.daemon(flags).read((daemon, options) => daemon.vm.get({ name }, options));
    if (vm === null) throw new UserError("NOT_FOUND", `there is no VM ${name}`, { next: "See `blixard vm list`." });
    return vm;
  }

  /** `--timeout` limits the wait for the server, not the session. */
  async #tunnel(flags: Given, name: string, uuid: string): Promise<Tunnel> {
    const note = setTimeout(() => this.notify(`waiting for the SSH server of ${name}`), quietMs);
    const request = { name, uuid, waitMs: Math.min(flags.timeout ?? serverWaitMs, 2 ** 31) };
    return openTunnel(this.unlimitedDaemon(flags), request).finally(() => clearTimeout(note));
  }

  async #printConfig(flags: Given, name: string | undefined, user: string | undefined): Promise<number> {
    const vms = name === undefined ? await this.#allVms(flags) : [await this.#vm(flags, name)];
    const optionsOf = tunnelOptions(this.connectionFlags(flags));
    const hosts = vms.map((vm) => {
      const login = user ?? loginUserOf(vm.image);
      const options = [...(login === undefined ? [] : [["User", login] as const]), ...optionsOf(vm)];
      return { host: vm.name, options };
    });
    await this.print(flags, {
      json: { hosts: hosts.map(({ host, options }) => ({ host, options: Object.fromEntries(options) })) },
      text: () => hosts.map(({ host, options }) => hostBlock(host, options)).join("\n\n") || null,
    });
    return 0;
  }

  async #allVms(flags: Given): Promise<readonly VmView[]> {
    const { vms } = await listWorkloads(this.daemon(flags), "vm", false);
    return vms.filter(({ driver }) => driver === "qemu");
  }
}

/** Returns the keys below HOME, which `vm create` uses. `ssh` itself looks only in the account's home directory. */
function ownKeys(): readonly string[] {
  return findHomeDirectory() === undefined ? [] : identityFiles();
}
