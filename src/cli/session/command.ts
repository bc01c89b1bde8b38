/** Base classes of commands: common flags (row O2), one connection to a daemon, output. */

import { Command, Flags, type Interfaces } from "@oclif/core";
import { mayNameNodes, type NodeNames, withNodeNames } from "../../client/session/node-names.ts";
import { ignore } from "../../base/os/expected-errors.ts";
import type { Answer } from "../terminal/answer.ts";
import type { DaemonSession } from "../../client/session/daemon-session.ts";
import { explainClock } from "../../client/logins/clock-difference.ts";
import { type Context, readContext } from "../../client/logins/context.ts";
import { nameNodesIn } from "./failure.ts";
import type { Notify } from "../../client/session/wait-report.ts";
import { completes } from "../../client/settings/completes.ts";
import { durationFlag } from "../../client/settings/value-flags.ts";
import { parseName } from "../../client/values/name.ts";
import { sizeNote } from "../../client/values/size.ts";
import { notify, print } from "../terminal/output.ts";
import { UserError } from "../../base/errors.ts";
import { defaultAddress, formatAddress, parseAddress } from "../../transport/address.ts";
import { connectClient } from "../../transport/client.ts";
import { onlyLocalDaemon } from "../../transport/local-daemons.ts";
import { commandSession } from "./command-session.ts";

/** Parses an address and returns its canonical form. */
export async function readAddress(text: string): Promise<string> {
  return formatAddress(parseAddress(text));
}

const commonFlags = {
  json: Flags.boolean({ description: "Print JSON on stdout, errors too.", helpGroup: "GLOBAL" }),
  addr: Flags.custom<string>({ parse: readAddress })({
    description: "Address of the daemon to ask. If only one runs on this machine, that one is the default.",
    env: "BLIXARD_ADDR",
    default: defaultAddress,
    helpGroup: "GLOBAL",
    helpValue: "HOST:PORT",
  }),
  context: completes(
    "context",
    Flags.custom<string>({ parse: async (text) => parseName(text, "context") })({
      description: "Connect to the cluster of this context with your TLS key; see `blixard login`.",
      env: "BLIXARD_CONTEXT",
      helpGroup: "GLOBAL",
      helpValue: "NAME",
    }),
  ),
  timeout: durationFlag({
    description:
      "Time limit of the whole command, for example 500ms, 5s, 2m. [default: 10s for each request, 60s for a wait, 5m for a wait until a VM runs, none for copies of disks]",
    helpGroup: "GLOBAL",
  }),
};

export interface CommonFlags {
  readonly json: boolean;
  readonly addr: string;
  readonly context?: string | undefined;
  readonly timeout?: number | undefined;
}

/** Time for a command to update its context. */
const updateMs = 2_000;

/** Flags or arguments, as oclif passes them on. */
type Output = Record<string, unknown>;

/** A command that sends requests to a daemon. */
export abstract class DaemonCommand extends Command {
  static override baseFlags = commonFlags;
  #opened: DaemonSession | undefined;
  #waiting: DaemonSession | undefined;
  #context: Context | null = null;
  #isAddressGiven = false;
  #isDaemonFound = false;
  #addresses: Context["addresses"] = [defaultAddress];

  /**
   * Also reads the context. Its nodes are asked, unless `--addr` names another one. Without `--context`, `--addr` means
   * a daemon without a context.
   */
  protected override async parse<F extends Output, B extends Output, A extends Output>(
    options?: Interfaces.Input<F, B, A>,
    argv?: string[],
  ): Promise<Interfaces.ParserOutput<F, B, A>> {
    const parsed = await super.parse(options, argv);
    const { context } = parsed.flags as unknown as CommonFlags;
    const isGiven = (flag: string): boolean => parsed.raw.some((token) => token.type === "flag" && token.flag === flag);
    this.#isAddressGiven = isGiven("addr");
    const notes = parsed.raw.map((token) => (token.type === "flag" ? sizeNote(token.flag, token.input) : null));
    for (const note of new Set(notes)) if (note !== null) this.notify(note);
    if (context !== undefined && (isGiven("context") || !this.#isAddressGiven) && this.mayConnect(parsed))
      this.#context = await readContext(context);
    const found = this.isDaemonNamed || !this.mayFindDaemon(parsed) ? undefined : onlyLocalDaemon();
    if (found === undefined) return parsed;
    this.#isDaemonFound = true;
    return { ...parsed, flags: { ...parsed.flags, addr: found } };
  }

  /** Returns false if the command needs no daemon with these arguments, and so no context. */
  protected mayConnect(_parsed: { readonly argv: readonly unknown[]; readonly flags: Output }): boolean {
    return true;
  }

  /** Returns whether the command may use the local daemon when the user names none. */
  protected mayFindDaemon(parsed: { readonly argv: readonly unknown[]; readonly flags: Output }): boolean {
    return this.mayConnect(parsed);
  }

  /** The certificate with which the command connects; null without a context. */
  protected get ownCertificate(): { readonly context: string; readonly expiresMs: number } | null {
    return this.#context === null ? null : { context: this.#context.name, expiresMs: this.#context.expiresMs };
  }

  /** Returns the daemon that the flags name. The connection is made at the first request. */
  protected daemon({ addr, timeout }: CommonFlags): DaemonSession {
    this.#opened ??= this.#open(addr, timeout ?? null);
    return this.#opened;
  }

  /**
   * Returns a further connection, which the caller must close. With a context, it takes the first node that answers.
   */
  protected connect(addr: string): DaemonSession {
    return this.#open(addr, null, () => {});
  }

  /** Does the same as `connect` for a member of the cluster, which is asked first also with a context. */
  protected connectMember(address: string): DaemonSession {
    if (this.#context === null) return this.connect(address);
    const { security, addresses: others } = this.#context;
    const connect: typeof connectClient = (to, options) => connectClient(to, { ...options, security, others });
    return commandSession({ address, timeoutMs: null, notify: () => {}, connect });
  }

  /** The name of the context with which the command connects; null without one. */
  protected get contextName(): string | null {
    return this.#context?.name ?? null;
  }

  /** Returns the flags with which another command reaches the same cluster. */
  protected connectionFlags({ addr }: CommonFlags): readonly string[] {
    const address = this.#isAddressGiven || (this.#context === null && !this.#isDaemonFound) ? ["--addr", addr] : [];
    return this.#context === null ? address : ["--context", this.#context.name, ...address];
  }

  /** True if the user has named a daemon or a cluster, or one local daemon was found. False for the default address. */
  protected get isDaemonNamed(): boolean {
    return (
      this.#isAddressGiven || this.#isDaemonFound || this.#context !== null || Boolean(process.env["BLIXARD_ADDR"])
    );
  }

  #open(
    addr: string,
    timeoutMs: number | null,
    notify: Notify = (line, isTransient) => this.notify(line, isTransient),
    isDefaultLimit = false,
  ): DaemonSession {
    if (this.#context === null) return commandSession({ address: addr, timeoutMs, isDefaultLimit, notify });
    const { addresses, security } = this.#context;
    this.#addresses = this.#isAddressGiven ? [addr] : addresses;
    const [address, ...others] = this.#addresses;
    const connect: typeof connectClient = (to, options) => connectClient(to, { ...options, security, others });
    return commandSession({ address, timeoutMs, isDefaultLimit, notify, connect });
  }

  /**
   * Returns a session with the same daemon whose time limit is `--timeout`, or else `defaultMs`. Call it when the wait
   * begins.
   */
  protected waitingDaemon(flags: CommonFlags, defaultMs: number): DaemonSession {
    if (flags.timeout !== undefined) return this.daemon(flags);
    this.#waiting ??= this.#open(flags.addr, defaultMs, undefined, true);
    return this.#waiting;
  }

  /** Returns the same daemon for a stream that `--timeout` does not end. */
  protected unlimitedDaemon({ addr }: CommonFlags): DaemonSession {
    this.#waiting ??= this.#open(addr, null);
    return this.#waiting;
  }

  /** Prints a diagnostic line on stderr. */
  protected notify(line: string, isTransient = false): void {
    notify(line, isTransient);
  }

  protected async print(flags: CommonFlags, answer: Answer): Promise<void> {
    return print(await this.named(flags, answer), flags.json);
  }

  /** Returns the answer for people, who read the names of nodes instead of their ids. */
  protected async named({ json }: CommonFlags, answer: Answer): Promise<Answer> {
    const daemon = this.#opened;
    return json || daemon === undefined ? answer : namedAnswer(answer, () => daemon.nodeNames());
  }

  override async catch(error: Error): Promise<never> {
    // `runProgram` prints the error.
    const daemon = this.#opened;
    if (daemon !== undefined) await nameNodesIn(error, () => daemon.nodeNames());
    if (this.#context === null) throw error;
    throw await explainClock(error, this.#addresses, this.#context.security);
  }

  override async finally(): Promise<void> {
    const daemon = this.#opened;
    // The command has done its work, so a failure does not matter.
    if (daemon !== undefined)
      await this.#context
        ?.update(() => daemon.once((client, options) => client.cluster.contacts({}, options), updateMs))
        .catch(ignore("UserError", "denied", "EROFS"));
    this.#opened?.close();
    this.#waiting?.close();
  }
}

/** A command that works on files. It accepts the flags of all others, so that scripts need no exceptions. */
export abstract class LocalCommand extends Command {
  static override baseFlags = {
    ...commonFlags,
    addr: Flags.custom<string>({ parse: readAddress })({
      description: "Accepted for consistency; this command asks no daemon.",
      env: "BLIXARD_ADDR",
      default: defaultAddress,
      helpGroup: "GLOBAL",
      helpValue: "HOST:PORT",
    }),
    timeout: durationFlag({ description: "Time limit. [default: none]", helpGroup: "GLOBAL" }),
  };

  protected print(flags: CommonFlags, answer: Answer): Promise<void> {
    return print(answer, flags.json);
  }

  override async catch(error: Error): Promise<never> {
    throw error;
  }
}

/** A command that reads traces: from the files that the user names, or from the cluster. */
export abstract class TraceCommand extends DaemonCommand {
  static override baseFlags = {
    ...LocalCommand.baseFlags,
    addr: Flags.custom<string>({ parse: readAddress })({
      description: "A daemon of the cluster. If no files are named, it sends the traces of all members.",
      env: "BLIXARD_ADDR",
      // By default only the daemon of this machine is used.
      default: "",
      helpGroup: "GLOBAL",
      helpValue: "HOST:PORT",
    }),
  };

  protected override mayConnect({
    argv,
    flags,
  }: {
    readonly argv: readonly unknown[];
    readonly flags: Output;
  }): boolean {
    return flags["history"] === undefined && (argv.length === 0 || flags["follow"] === true);
  }

  /** Does not default to the local daemon if the user names files, because they may belong to another cluster. */
  protected override mayFindDaemon(parsed: { readonly argv: readonly unknown[]; readonly flags: Output }): boolean {
    return parsed.argv.length === 0 && this.mayConnect(parsed);
  }

  /** Throws if the user has named neither files nor a cluster. */
  protected requireTraces(paths: readonly unknown[]): void {
    if (paths.length > 0 || this.isDaemonNamed) return;
    throw new UserError("INVALID_ARGUMENT", "no traces are named", {
      next: "Name their files or directories, or a running cluster with --addr or --context.",
    });
  }
}

/** Returns the answer with names in its notes, and in its text if it `namesNodes`. Calls `ask` only if necessary. */
async function namedAnswer(answer: Answer, ask: () => Promise<NodeNames>): Promise<Answer> {
  const { notes = [], namesNodes = false } = answer;
  if (!namesNodes && !notes.some(mayNameNodes)) return answer;
  const names = await ask();
  return {
    ...answer,
    notes: notes.map((note) => withNodeNames(note, names)),
    text: (paint) => {
      const text = answer.text(paint);
      return namesNodes && text !== null ? withNodeNames(text, names) : text;
    },
  };
}
