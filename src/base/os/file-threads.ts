/** The threads on which Node.js makes calls to files. Their number is fixed before any code of a program runs. */

/** `bin/blixard.js` gives a daemon the same number. */
export const daemonFileThreads = 64;

export function fileThreads(): number {
  return Number(process.env["UV_THREADPOOL_SIZE"]) || 4;
}

/** Returns the environment for a daemon that is started without the shell of `bin/blixard.js`. */
export function daemonEnvironment(): NodeJS.ProcessEnv {
  return { UV_THREADPOOL_SIZE: String(daemonFileThreads), ...process.env };
}
