/** The user's long-running server jobs. Each stays visible on all pages until the user dismisses it. */

import { useEffect, useState } from "preact/hooks";
import type { JobData } from "../page-data.ts";
import { Prose } from "./parts.tsx";
import { call } from "./server.ts";

const pollMs = 500;

/** Call it when a job has begun. */
export function watchJobs(): void {
  dispatchEvent(new Event("jobs"));
}

export function JobList() {
  const [jobs, setJobs] = useState<readonly JobData[]>([]);
  useEffect(() => {
    let timer = 0;
    let latest = 0;
    let known = jobs;
    const ask = async (): Promise<void> => {
      const round = ++latest;
      clearTimeout(timer);
      const outcome = await call<readonly JobData[]>("Job.List", {});
      if (round !== latest) return;
      if ("value" in outcome) setJobs((known = outcome.value));
      if (known.some(({ state }) => state === "running")) timer = setTimeout(ask, pollMs);
    };
    void ask();
    addEventListener("jobs", ask);
    return () => (latest++, clearTimeout(timer), removeEventListener("jobs", ask));
  }, []);
  if (jobs.length === 0) return null;
  return (
    <ul class="needs jobs" aria-label="Your uploads, downloads and copies">
      {jobs.map((job) => (
        <Job key={job.id} job={job} />
      ))}
    </ul>
  );
}

function Job({ job: { id, title, state, text, notes, percent, link, mayCancel } }: { job: JobData }) {
  const verb = state === "running" ? "Cancel" : "Dismiss";
  const dismiss = (): void => void call("Job.Dismiss", { job: id }).then(watchJobs);
  return (
    <li>
      <span class={`state ${{ running: "wait", done: "good", failed: "bad" }[state]}`} />
      <div>
        <p role={state === "running" ? undefined : "status"}>
          {state !== "done" && <b>{state === "failed" ? `${title} has failed. ` : `${title}: `}</b>}
          <Prose text={text} />
        </p>
        {notes.map((note) => (
          <p>
            <Prose text={note} />
          </p>
        ))}
        {state === "running" && <progress aria-label={title} max={100} value={percent ?? 0} />}
      </div>
      <span class="bar">
        {link && link.href !== location.pathname && (
          <a class="button small" href={link.href}>
            {link.label}
          </a>
        )}
        {(mayCancel || state !== "running") && (
          <button class="small" aria-label={`${verb}: ${title}`} onClick={dismiss}>
            {verb}
          </button>
        )}
      </span>
    </li>
  );
}
