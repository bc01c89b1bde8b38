/** The login of the HTTPS console. `blixard web` has none. */

import { type ComponentChildren, createContext } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";
import type { LoginQuestion, LoginState, NewLogin, OtherConsole } from "../login-data.ts";
import type { CallError, Outcome } from "../page-data.ts";
import { asSentence } from "../sentence.ts";
import { Advised, Loading, Prose } from "./parts.tsx";
import { credentials, isConsole, keepLoginKey, noServer } from "./server.ts";

const UserContext = createContext<LoginState["user"]>(null);

/** The login ticket in a link from the console of a failed node. It is removed from the URL at once. */
const ticket = /^#ticket=([\w.-]+)$/.exec(location.hash)?.[1];
if (ticket !== undefined) history.replaceState(null, "", location.href.replace(/#.*/, ""));

async function ask<T>(path: string, fields?: object): Promise<Outcome<T>> {
  const options = fields === undefined ? {} : { method: "POST", body: JSON.stringify(fields) };
  return fetch(path, { ...options, headers: credentials() })
    .then((response) => response.json() as Promise<Outcome<T>>)
    .catch(() => ({ error: noServer }));
}

/** Shows its children to a user who is logged in, and the login to all others. */
export function LoginGate({ children }: { children: ComponentChildren }) {
  const [state, setState] = useState<Outcome<LoginState> | null>(null);
  useEffect(() => void (isConsole && ask<LoginState>("/session").then(setState)), []);
  if (!isConsole) return <>{children}</>;
  if (state === null) return <Loading text="Asking the cluster…" />;
  if ("error" in state)
    return (
      <Sheet title="No connection" error={state.error} onSubmit={() => location.reload()}>
        <button class="main">Try again</button>
      </Sheet>
    );
  const { user, provider } = state.value;
  if (location.pathname === "/welcome") return <Welcome />;
  if (location.pathname === "/second-factor") return <Login provider="" wantsFactor={true} />;
  if (user === null || location.pathname === "/oidc") return <Login provider={provider} />;
  return <UserContext.Provider value={user}>{children}</UserContext.Provider>;
}

interface SheetProps {
  readonly title: string;
  readonly error: Pick<CallError, "message" | "next"> | null;
  readonly onSubmit: (values: Readonly<Record<string, string>>) => void;
  readonly children: ComponentChildren;
}

function Sheet({ title, error, onSubmit, children }: SheetProps) {
  useEffect(() => {
    document.title = `${title} · blixard`;
    document.querySelector<HTMLElement>("input:not([readonly])")?.focus();
  }, [title]);
  const submit = (event: Event): void => {
    event.preventDefault();
    const inputs = [...(event.currentTarget as HTMLFormElement).querySelectorAll("input")];
    onSubmit(Object.fromEntries(inputs.map(({ name, value }) => [name, value])));
  };
  return (
    <main class="login">
      <form method="post" onSubmit={submit}>
        <p class="brand">blixard</p>
        <h1>{title}</h1>
        {error && (
          <div class="outcome" role="alert">
            <Advised tone="bad" text={asSentence(error.message)} next={error.next} />
          </div>
        )}
        {children}
      </form>
    </main>
  );
}

/** Returns the state of a request that leaves this page if it succeeds, and the function that sends it. */
function useAttempt() {
  const [error, setError] = useState<SheetProps["error"]>(null);
  const [isBusy, setBusy] = useState(false);
  const attempt = async <T,>(path: string, fields: object, leave: (value: T) => void): Promise<void> => {
    setBusy(true);
    const outcome = await ask<T>(path, fields);
    if ("value" in outcome) return leave(outcome.value);
    setError(outcome.error);
    setBusy(false);
  };
  const [next, setNext] = useState<ComponentChildren>(null);
  const logIn = (path: string, fields: Answers, leave = (): void => location.reload()): Promise<void> =>
    attempt<NewLogin>(path, fields, ({ key, question, recoveryCodes }) => {
      const { name, password, wantsFactor } = fields;
      if (question)
        return setNext(<Codes question={question} fields={{ name, password, wantsFactor }} leave={leave} />);
      // A link has set the password, which now needs its second factor.
      if (key === "") return void logIn(byPassword, { name, password }, leave);
      keepLoginKey(key);
      if (recoveryCodes) setNext(<RecoveryCodes codes={recoveryCodes} leave={leave} />);
      else leave();
    });
  return { error, setError, isBusy, attempt, logIn, next };
}

type Answers = Readonly<Record<string, unknown>>;
const byPassword = "/session/password";
const toStart = (): void => location.replace("/");

function Codes({ question, fields, leave }: { question: LoginQuestion; fields: Answers; leave: () => void }) {
  const { error, isBusy, logIn, next } = useAttempt();
  const { asksCode, isLost, enrolment } = question;
  const submit: SheetProps["onSubmit"] = (codes) =>
    void logIn(byPassword, { ...fields, ...codes, enrolment: enrolment?.sealed }, leave);
  return (
    next ?? (
      <Sheet title={enrolment ? "Set up a second factor" : "Second factor"} error={error} onSubmit={submit}>
        {isLost && <p>The cluster has lost the secret of your former one, as after a restore.</p>}
        {enrolment && (
          <>
            <p>
              Scan this with an authenticator app, or type the key <code>{enrolment.secret}</code> into it.
            </p>
            <img src={enrolment.picture} alt="QR code" width={220} height={220} />
            <label>
              Code for this key
              <input name="newCode" required inputmode="numeric" autocomplete="one-time-code" />
            </label>
          </>
        )}
        {asksCode && (
          <label>
            {isLost ? "Recovery code" : `${enrolment ? "Former code" : "Code of your app"}, or a recovery code`}
            <input name="code" required autocomplete="one-time-code" autocapitalize="none" spellcheck={false} />
          </label>
        )}
        <button class="main" disabled={isBusy}>
          Log in
        </button>
      </Sheet>
    )
  );
}

function RecoveryCodes({ codes, leave }: { codes: readonly string[]; leave: () => void }) {
  return (
    <Sheet title="Your recovery codes" error={null} onSubmit={leave}>
      <p>Each works once in place of a code. Keep them apart from your device: they are not shown again.</p>
      <pre>{codes.join("\n")}</pre>
      <button class="main">I have saved them</button>
    </Sheet>
  );
}

function Login({ provider, wantsFactor = false }: { provider: string; wantsFactor?: boolean }) {
  const { error, isBusy, attempt, logIn, next } = useAttempt();
  useEffect(() => {
    if (ticket !== undefined) void logIn("/session/move", { ticket });
    if (location.pathname !== "/oidc") return;
    const query = location.search;
    history.replaceState(null, "", location.origin + (sessionStorage.getItem("wanted") ?? "/"));
    sessionStorage.removeItem("wanted");
    void logIn("/session/oidc-finish", { query });
  }, []);
  const toProvider = (): void => {
    sessionStorage.setItem("wanted", location.pathname + location.search);
    void attempt<{ url: string }>("/session/oidc-begin", {}, ({ url }) => location.assign(url));
  };
  const submit: SheetProps["onSubmit"] = ({ name = "", password }) =>
    void logIn(
      byPassword,
      { name: name.trim().toLowerCase(), password, wantsFactor },
      wantsFactor ? toStart : undefined,
    );
  if (next) return <>{next}</>;
  return (
    <Sheet title={wantsFactor ? "Log in to set up a second factor" : "Log in"} error={error} onSubmit={submit}>
      <label>
        Name
        <input name="name" required autocomplete="username" autocapitalize="none" spellcheck={false} />
      </label>
      <label>
        Password
        <input name="password" type="password" required autocomplete="current-password" />
      </label>
      <button class="main" disabled={isBusy}>
        Log in
      </button>
      {provider && (
        <button type="button" disabled={isBusy} onClick={toProvider}>
          Log in with {provider}
        </button>
      )}
      <p class="quiet">
        <Prose text="No account yet? On a node, `blixard user add NAME --role admin` prints a link that sets the password." />
      </p>
    </Sheet>
  );
}

/** The secret stands behind the `#` of the link, so no server or proxy logs it. */
function Welcome() {
  const { error, setError, isBusy, logIn, next } = useAttempt();
  const [name = "", secret = ""] = location.hash.slice(1).split(".");
  const submit: SheetProps["onSubmit"] = ({ password, again }) => {
    if (password !== again) return setError({ message: "the two passwords differ", next: "Type them again." });
    void logIn("/session/link", { name, secret, password }, toStart);
  };
  if (next) return <>{next}</>;
  return (
    <Sheet title="Choose your password" error={error} onSubmit={submit}>
      <label>
        Name
        <input name="name" readonly value={name} autocomplete="username" />
      </label>
      <label>
        Password, at least 12 characters
        <input name="password" type="password" required autocomplete="new-password" />
      </label>
      <label>
        The same again
        <input name="again" type="password" required autocomplete="new-password" />
      </label>
      <button class="main" disabled={isBusy}>
        Set the password and log in
      </button>
    </Sheet>
  );
}

export function Account() {
  const user = useContext(UserContext);
  if (user === null) return null;
  const logOut = async (): Promise<void> => {
    const outcome = await ask("/session/end", {});
    if ("error" in outcome) alert(`The cluster has not recorded the logout: ${outcome.error.message}`);
    location.assign("/");
  };
  return (
    <span class="account">
      <span class="quiet" title={`${user.name} is ${user.role}`}>
        {user.name}
      </span>
      <button class="small" onClick={() => location.assign("/second-factor")}>
        Second factor
      </button>
      <button class="small" onClick={logOut}>
        Log out
      </button>
    </span>
  );
}

/** Links to this page at the other voters. They are read while this node answers. */
export function useOtherConsoles(): readonly OtherConsole[] {
  const [others, setOthers] = useState<readonly OtherConsole[]>([]);
  useEffect(() => {
    if (!isConsole) return;
    void ask<OtherConsole[]>("/session/nodes").then((outcome) => "value" in outcome && setOthers(outcome.value));
  }, []);
  return others.map((other) => ({
    ...other,
    url: `${other.url}${location.pathname}${location.search}#ticket=${other.ticket}`,
  }));
}
