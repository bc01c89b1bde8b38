/** What the HTTPS console tells the browser about its login. */

/** Carries the share of a login that the page keeps (`login-shares.ts`). */
export const loginKeyHeader = "x-blixard-key";

/** The answer to a login. */
export interface NewLogin {
  readonly name: string;
  /** Empty: no login was opened. */
  readonly key: string;
  readonly question?: LoginQuestion;
  /** Of a second factor that this login has set up. */
  readonly recoveryCodes?: readonly string[];
}

/** What a user with the right password must still enter. */
export interface LoginQuestion {
  readonly asksCode: boolean;
  /** Only a recovery code works. */
  readonly isLost: boolean;
  /** A factor is to be set up. `sealed` goes back with its first code, and `picture` is the URL of its QR code. */
  readonly enrolment?: { readonly sealed: string; readonly secret: string; readonly picture: string };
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
