/** Handlers for the web process. It passes on what browsers send; only the daemon decides who they are. */

import { randomUUID } from "node:crypto";
import { UserError } from "../../../base/errors.ts";
import { validateCommand } from "../../../core/state-machine/apply.ts";
import { type Name, isName } from "../../../core/state-machine/model/names.ts";
import { clientOfUser } from "../../../core/state-machine/model/access/requester.ts";
import type { LoginOpened, OidcSettings, WebCommand } from "../../../core/state-machine/model/access/web-record.ts";
import { holderOf, oidcUserOf, webSettingsOf } from "../../../core/state-machine/state/logins.ts";
import { getUser } from "../../../core/state-machine/state/query.ts";
import type { Clock } from "../../../core/loops/ports.ts";
import { ignore, tryOr } from "../../../base/os/expected-errors.ts";
import { Allowance } from "../../../transport/serving/allowance.ts";
import { credentialId } from "../../../transport/access/caller.ts";
import type {
  LoginTicket,
  OidcLoginRequest,
  PasswordRequest,
  WebLogin,
} from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import { createSecret, hashOfSecret } from "../../../transport/tls/login-token.ts";
import type { NodeKeys } from "../../../transport/tls/node-keys.ts";
import type { Init } from "../../../transport/wire.ts";
import { monotonicClock, wallClock } from "../../host/clocks.ts";
import type { DialNode } from "../../host/connections.ts";
import type { Log } from "../../host/log.ts";
import { withOrigin } from "../../requests/client-envelope.ts";
import { oneTimeEnvelope } from "../../requests/one-time-envelope.ts";
import { factorLevel, levelOf, levelTooLow } from "../../../core/state-machine/model/level.ts";
import type { SecondFactor } from "../../../core/state-machine/model/access/second-factor.ts";
import { FactorCheck } from "./factor-check.ts";
import { GuessLimit, type Guesser } from "./guess-limit.ts";
import { LoginQueue } from "./login-queue.ts";
import { loginOfTicket, notMoved, ticketOf } from "./login-ticket.ts";
import { noRoleRefusal } from "./oidc-groups.ts";
import { OidcProvider } from "./oidc-provider.ts";
import { deviceToken, hashPassword, isDeviceToken, isPassword, requireGoodPassword } from "./passwords.ts";
import type { Refusal } from "../refusals/refusal-counts.ts";
import { forbiddenCall } from "../refusals/refused-call.ts";
import { memberTimeOf, type ServiceParts, timeoutOf } from "../service-parts.ts";
import { webCallerOf } from "./web-limits.ts";
import { projectsField } from "../../../core/state-machine/model/access/project-rights.ts";

export interface LoginParts extends ServiceParts {
  readonly log: Log;
  readonly keys: NodeKeys;
  readonly dialNode: DialNode;
  readonly recordRefusal: (refusal: Refusal) => void;
}

export type LoginHandlers = Pick<
  ServiceHandlers["cluster"],
  | "checkLogin"
  | "passwordLogin"
  | "setPassword"
  | "beginOidcLogin"
  | "finishOidcLogin"
  | "createLoginTicket"
  | "moveLogin"
  | "logout"
  | "reportRefusal"
>;

export function loginHandlers(parts: LoginParts): LoginHandlers {
  const { groupMember, requests } = parts;
  const logins = new Logins(parts, monotonicClock);
  const holder = (secret: string) => webCallerOf(groupMember.state, secret);
  return {
    async checkLogin({ secret }, context) {
      // A follower may not have applied a login that another node has just opened.
      if (holder(secret) === undefined) await requests.linearize(memberTimeOf(context)).catch(ignore("no-quorum"));
      const { name, role, projects } = holder(secret) ?? {};
      if (name !== undefined && role !== undefined) return { name, role, projects };
      throw new UserError("UNAUTHENTICATED", "the login or token is not valid, or has ended", {
        next: "Log in again.",
      });
    },
    passwordLogin: (asked, context) => logins.byPassword(asked, context),
    setPassword: (asked, context) => logins.byLink(asked, context),
    beginOidcLogin: async (asked) => ({ url: await logins.providerUrl(asked) }),
    finishOidcLogin: (asked, context) => logins.byProvider(asked, context),
    async createLoginTicket({ secret }) {
      const login = hashOfSecret(secret);
      const { sealKey } = parts.keys;
      const isValid = sealKey !== null && groupMember.state.logins.has(login);
      return { ticket: isValid ? ticketOf(login, groupMember.raft.self, sealKey) : "" };
    },
    moveLogin: (asked, context) => logins.byTicket(asked, context),
    async logout({ secret, source }, context) {
      const user = holder(secret);
      const login = hashOfSecret(secret);
      if (user === undefined || !groupMember.state.logins.has(login)) return {};
      const envelope = oneTimeEnvelope({ kind: "web-logout", login }, clientOfUser(user.number, randomUUID()));
      await requests.execute(withOrigin(groupMember.state, envelope, { ...user, source }), timeoutOf(context));
      await requests.linearize(timeoutOf(context));
      return {};
    },
    async reportRefusal({ secret, source, call, subject, message }) {
      const user = holder(secret);
      if (user !== undefined) parts.recordRefusal(forbiddenCall({ ...user, source }, call, subject, message));
      return {};
    },
  };
}

/** Each login is an event. Without a limit, a viewer could push all other events out of the event log. */
const loginLimit = { atOnce: 60, perSecond: 1 / 60 };

/** A browser that has logged in before the present factor was set up counts as a new one. */
function deviceBasis(hash: string, factor: SecondFactor | undefined): string {
  return hash + (factor?.sealed ?? "");
}

class Logins {
  readonly #parts: LoginParts;
  readonly #clock: Clock;
  readonly #limit = new GuessLimit();
  readonly #factors = new FactorCheck();
  readonly #allowances = new Map<string, Allowance>();
  readonly #queue = new LoginQueue();
  readonly #provider = new OidcProvider();

  constructor(parts: LoginParts, clock: Clock) {
    this.#parts = parts;
    this.#clock = clock;
  }

  /** An unknown name gets the same answer as a wrong password, after the same time. */
  async byPassword(asked: PasswordRequest, context: CallContext): Promise<Init<WebLogin>> {
    const { name, password, source, device } = asked;
    const { groupMember, requests, keys, log } = this.#parts;
    await requests.linearize(timeoutOf(context));
    const known = getUser(groupMember.state, name);
    const user = known?.user;
    const hash = user?.password;
    const guesser = {
      source,
      name,
      device: isDeviceToken(device, hash && deviceBasis(hash, user?.factor)) ? device : null,
    };
    this.#begin(guesser);
    const isRight = await this.#queue.run(guesser.device !== null, () => isPassword(password, hash));
    if (!isRight || known === undefined || hash === undefined) {
      // Do not log an unknown name: it may be a password typed into the wrong field.
      log.warn("a login was refused", { user: user === undefined ? "(unknown)" : name, source });
      throw new UserError("UNAUTHENTICATED", "the name or the password is wrong", {
        next: "If you have forgotten the password, ask an admin for a new link.",
      });
    }
    const { state } = groupMember;
    if (asked.wantsFactor && levelOf(state) < factorLevel)
      throw levelTooLow(levelOf(state), factorLevel, "users can have a second factor");
    const times = { nowMs: this.#clock(), dateMs: wallClock() };
    const attempt = { state, sealKey: keys.sealKey, known, device: guesser.device, ...times };
    const checked = tryOr(
      () => this.#factors.check(attempt, asked),
      (error) => {
        log.warn("a login with the right password was refused", { user: name, source, reason: String(error) });
        throw error;
      },
    );
    this.#limit.succeed(guesser);
    if ("question" in checked) return checked;
    const { proof, recoveryCodes } = checked;
    const command = { kind: "web-login", name: name as Name, password: hash, ...proof } as const;
    const opened = await this.#open((login) => ({ ...command, login }), known.user.number, source, context);
    const kept = proof.factor === undefined ? guesser.device : null;
    return { ...opened, recoveryCodes, device: kept ?? deviceToken(deviceBasis(hash, proof.factor ?? user?.factor)) };
  }

  /** Checks the link's unguessable secret first, so that invalid requests cost no password hash and no log entry. */
  async byLink(
    { name, password, tokenSecret, source }: PasswordRequest,
    context: CallContext,
  ): Promise<Init<WebLogin>> {
    const { groupMember, requests } = this.#parts;
    await requests.linearize(timeoutOf(context));
    const sha256 = hashOfSecret(tokenSecret);
    const commandWith = (hash: string, login: string): WebCommand => {
      return { kind: "web-password", name: name as Name, sha256, password: hash, login };
    };
    if (!isName(name) || validateCommand(groupMember.state, commandWith("", sha256), wallClock()) !== undefined)
      throw new UserError("UNAUTHENTICATED", "this link was used, has expired, or is incomplete", {
        next: "Ask an admin for a new one, which `blixard user token NAME` prints.",
      });
    requireGoodPassword(password);
    const hash = await this.#queue.run(true, () => hashPassword(password));
    const number = getUser(groupMember.state, name)?.user.number;
    const opened = await this.#open((login) => commandWith(hash, login), number, source, context);
    return opened.secret === undefined ? opened : { ...opened, device: deviceToken(hash) };
  }

  async byTicket({ ticket, source }: LoginTicket, context: CallContext): Promise<Init<WebLogin>> {
    const { groupMember, requests, keys, dialNode } = this.#parts;
    const from = await loginOfTicket(ticket, keys.sealKey, dialNode);
    await requests.linearize(timeoutOf(context));
    const user = holderOf(groupMember.state, from, wallClock());
    if (user === undefined) throw notMoved("it has ended");
    return this.#open((login) => ({ kind: "web-move", from, login }), user.number, source, context);
  }

  providerUrl({ seed, url }: OidcLoginRequest): Promise<string> {
    return this.#provider.begin(this.#oidc(), seed, url);
  }

  async byProvider({ seed, url, source }: OidcLoginRequest, context: CallContext): Promise<Init<WebLogin>> {
    const { groupMember, requests, log } = this.#parts;
    await requests.linearize(timeoutOf(context));
    const settings = this.#oidc();
    const { issuer } = settings;
    // Throttle these attempts too, because each makes this daemon call the provider.
    const guesser = { source, name: `/${hashOfSecret(seed)}`, device: null };
    this.#begin(guesser);
    const { subject, names, groups, role, projects } = await this.#provider.finish(settings, seed, url);
    this.#limit.succeed(guesser);
    const known = oidcUserOf(groupMember.state, issuer, subject);
    if (role !== null) {
      const command = { kind: "web-oidc-login", issuer, subject, names, role, ...projectsField(projects) } as const;
      return this.#open((login) => ({ ...command, login }), known?.user.number, source, context);
    }
    // Log the groups as the provider spells them (paths or ids, for example), so that an admin can map them.
    const spelled = groups?.join(", ").slice(0, 1_000) ?? "(no claim)";
    log.warn("a login was refused, because no group of the user has a role", { subject, source, groups: spelled });
    if (known !== undefined)
      await requests.execute(oneTimeEnvelope({ kind: "user-remove", name: known.name as Name }), timeoutOf(context));
    throw noRoleRefusal(groups, settings.groupsClaim);
  }

  #oidc(): OidcSettings {
    const { oidc } = webSettingsOf(this.#parts.groupMember.state);
    if (oidc !== undefined) return oidc;
    throw new UserError("WRONG_STATE", "this cluster has no provider of OpenID Connect", { next: "Use a password." });
  }

  #begin(guesser: Guesser): void {
    const waitMs = this.#limit.begin(guesser, this.#clock());
    if (waitMs === 0) return;
    const next = `Try again in ${Math.ceil(waitMs / 1000)} s.`;
    throw new UserError("OVERLOADED", "too many logins have failed from your address", { next });
  }

  /** Each kind of login counts separately, so that a stolen cookie cannot block the password of its user. */
  #count(user: number, kind: WebCommand["kind"]): void {
    const key = `${user} ${kind}`;
    const allowance = this.#allowances.get(key) ?? new Allowance(loginLimit.atOnce, loginLimit.perSecond);
    this.#allowances.set(key, allowance);
    if (allowance.use(this.#clock())) return;
    throw new UserError("OVERLOADED", "you have logged in too often at this node", {
      next: "Try again in a minute. A program should use an API token.",
    });
  }

  /** `number` is that of the user, unless the login adds one. Returns when this node knows the login. */
  async #open(
    commandWith: (login: string) => WebCommand,
    number: number | undefined,
    source: string,
    context: CallContext,
  ): Promise<Init<WebLogin>> {
    const { groupMember, requests, log } = this.#parts;
    const secret = createSecret();
    const client = number === undefined ? undefined : clientOfUser(number, randomUUID());
    const login = hashOfSecret(secret);
    const command = commandWith(login);
    if (number !== undefined) this.#count(number, command.kind);
    const sender = { credential: credentialId("login", login), source };
    const envelope = withOrigin(groupMember.state, oneTimeEnvelope(command, client), sender);
    const { value } = await requests.execute<LoginOpened>(envelope, timeoutOf(context));
    await requests.linearize(timeoutOf(context));
    if (value.expiresAtMs === 0) return { name: value.name };
    log.info("a user has logged in", { user: value.name, source });
    return { ...value, secret };
  }
}
