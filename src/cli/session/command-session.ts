/** The sessions of the command line, which name `--timeout` in their advice and show progress on stderr. */

import { DaemonSession, type SessionOptions } from "../../client/session/daemon-session.ts";
import { Progress } from "../terminal/progress.ts";

export function commandSession(options: SessionOptions): DaemonSession {
  const frontEnd = {
    work: "the command",
    limitName: "--timeout",
    hasTransientLines: process.stderr.isTTY === true,
    newProgress: () => new Progress(),
  };
  return new DaemonSession({ ...options, frontEnd });
}
