/** What the HTTPS console tells the browser about its login. */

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
