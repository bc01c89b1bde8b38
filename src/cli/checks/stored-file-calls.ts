/** Lets a command ask the members for their stored trace files and checkpoints, through one daemon. */

import type { DaemonSession } from "../../client/session/daemon-session.ts";
import { StoredFileSurvey } from "../../trace/archive/stored-file-survey.ts";

/** A member may have to read a whole file before it can send anything. */
const silenceMs = 15_000;

export function surveyThrough(session: DaemonSession, end: AbortSignal): StoredFileSurvey {
  return new StoredFileSurvey(
    {
      list: (request, signal) =>
        session.stream(({ cluster }, call) => cluster.listHeldFiles(request, { ...call, signal })),
      read: (request, signal) =>
        session.stream(({ cluster }, call) => cluster.readHeldFile(request, { ...call, signal })),
    },
    silenceMs,
    end,
  );
}
