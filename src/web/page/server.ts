/** Requests to the server of the page. */

import { loginKeyHeader } from "../login-data.ts";
import type { CallError, Outcome } from "../page-data.ts";

/** The HTTPS console knows its user by a cookie and its key, `blixard web` by a token. */
export const isConsole = location.protocol === "https:";

/** Moves the token from the address to the storage of this origin. All ports of 127.0.0.1 would share a cookie. */
export function takeToken(): boolean {
  if (!/^#[\w-]{43}$/.test(location.hash)) return false;
  localStorage.setItem("token", location.hash.slice(1));
  history.replaceState(null, "", location.pathname + location.search);
  return true;
}

/** Stores the key of a new login to the HTTPS console. */
export const keepLoginKey = (key: string): void => localStorage.setItem("key", key);

/** Returns the headers with which each request proves its user. */
export function credentials(): Record<string, string> {
  if (isConsole) return { [loginKeyHeader]: localStorage.getItem("key") ?? "" };
  return { authorization: `Bearer ${localStorage.getItem("token")}` };
}

/** Returns the lines of an answer, also the empty ones. Throws if the connection fails. */
export async function* linesOf(path: string, options: RequestInit): AsyncGenerator<string> {
  const response = await fetch(path, { ...options, headers: credentials() });
  // The login has ended, so the page shows its form.
  if (isConsole && response.status === 401) location.reload();
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let read = await reader?.read(); read?.done === false; read = await reader?.read()) {
    const lines = (rest + read.value).split("\n");
    rest = lines.pop() ?? "";
    yield* lines;
  }
}

export const noServer: CallError = {
  code: "UNREACHABLE",
  message: `${isConsole ? "this node" : "`blixard web`"} does not answer`,
  mayRepeat: true,
  next: isConsole ? "Try again, or open the console at another node." : "See whether it still runs.",
};

export async function* stream<T>(
  name: string,
  fields: object,
  signal: AbortSignal | null = null,
): AsyncGenerator<Outcome<T>> {
  try {
    for await (const line of linesOf(`/call/${name}`, { method: "POST", body: JSON.stringify(fields), signal }))
      yield JSON.parse(line) as Outcome<T>;
  } catch {
    if (signal?.aborted !== true) yield { error: noServer };
  }
}

export async function call<T>(name: string, fields: object): Promise<Outcome<T>> {
  let outcome: Outcome<T> = { error: noServer };
  for await (outcome of stream<T>(name, fields));
  return outcome;
}

export const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * Repeats `work` while the tab is visible. A browser has six connections to a server for all its tabs together, so a
 * hidden tab must hold none. Returns the function that ends it.
 */
export function whileVisible(work: (signal: AbortSignal) => Promise<"again" | "done">): () => void {
  let controller = new AbortController();
  const begin = async (): Promise<void> => {
    controller.abort();
    const { signal } = (controller = new AbortController());
    if (document.hidden) return;
    while (!signal.aborted && (await work(signal)) === "again") await pause(1_000);
  };
  document.addEventListener("visibilitychange", begin);
  void begin();
  return () => {
    document.removeEventListener("visibilitychange", begin);
    controller.abort();
  };
}
