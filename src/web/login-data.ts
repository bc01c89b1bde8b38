/** What the HTTPS console tells the browser about its login. */

/** Carries the share of a login that the page keeps (`login-shares.ts`). */
export const loginKeyHeader = "x-blixard-key";

/** The answer to a login. */
export interface NewLogin {
  readonly name: string;
  readonly key: string;
}

/** The answer of `GET /session`. */
export interface LoginState {
  readonly user: { readonly name: string; readonly role: string } | null;
  /** The host of the provider of OpenID Connect. Empty: there is none. */
  readonly provider: string;
}

/** Another voter that serves the console. */
export interface OtherConsole {
  readonly name: string;
  readonly url: string;
  /** Logs the user in at that console if this node fails. */
  readonly ticket: string;
}
