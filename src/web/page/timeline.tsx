/** The page of the timeline. */

import { useEffect, useState } from "preact/hooks";
import type { Level, Step, TimelinePage } from "../page-data.ts";
import { timelineHref } from "../sentence.ts";
import { go, queried, withQuery } from "./address.ts";
import { Lanes } from "./lanes.tsx";
import { Prose, Said, timeText } from "./parts.tsx";

export function TimelineView({ page }: { page: TimelinePage }) {
  const { timeline, verdict, level, about, earlier, later } = page;
  const wanted = queried("step") || page.selected;
  const found = timeline.rows.findIndex(({ id }) => id === wanted);
  const selected = found < 0 ? timeline.rows.length - 1 : found;
  const step = timeline.rows[selected];
  // Scroll to the step that the URL names, or to the latest event.
  useEffect(() => {
    if (found >= 0 || level === "events")
      document.querySelector("[aria-selected=true]")?.scrollIntoView({ block: "nearest" });
  }, [level, about, page.selected]);
  const good = verdict.word === "Verified" ? "Every step follows the specification." : `${verdict.word}.`;
  const words = { good, bad: "Violation.", none: `${verdict.word}.` };
  return (
    <>
      <div class="head">
        <div>
          <h1>{page.headline}</h1>
          <p class="lead">
            <span class={`verdict ${verdict.tone}`}>{words[verdict.tone]}</span> <Prose text={verdict.text} />{" "}
            <Prose text={page.lead} />
          </p>
          {[...page.notes, page.refusal].filter(Boolean).map((note) => (
            <p class="quiet note">
              <Prose text={note} />
            </p>
          ))}
        </div>
        <Levels page={page} step={found < 0 ? undefined : step} />
      </div>
      <div class="columns">
        <section>
          {earlier && <a href={earlier}>Earlier</a>}
          <Lanes
            timeline={timeline}
            label="Steps"
            selected={selected}
            onSelect={(row) => go(withQuery({ step: timeline.rows[row]?.id ?? "" }), true)}
          />
          {later && <a href={later}>{level === "events" ? "Latest" : "Later"}</a>}
          {level === "decisions" && step && <Legend about={about} />}
        </section>
        {step && <Details step={step} isChosen={found >= 0} />}
      </div>
    </>
  );
}

function Levels({
  page: { about, level, refusal, suggestions },
  step,
}: {
  page: TimelinePage;
  step: Step | undefined;
}) {
  const [typed, setTyped] = useState(about);
  useEffect(() => setTyped(about), [about]);
  const show = (name: string): void => go(timelineHref({ about: name.trim() }));
  const hrefs: Record<Level, string> = {
    events: timelineHref({ about, level: "events" }),
    decisions: timelineHref({ about: about || (suggestions[0] ?? ""), level: "decisions" }),
    messages: step?.links?.at(-1)?.href ?? timelineHref({ about, level: "messages" }),
  };
  return (
    <form class="bar" onSubmit={(event) => (event.preventDefault(), show(typed))}>
      <label class="inline">
        About
        <input
          class="about"
          list="vms"
          placeholder="everything"
          autocomplete="off"
          value={typed}
          onInput={(event) => {
            setTyped(event.currentTarget.value);
            // The user has chosen from the list.
            if (!(event instanceof InputEvent) || event.inputType === "insertReplacementText")
              show(event.currentTarget.value);
          }}
        />
      </label>
      <datalist id="vms">
        {suggestions.map((name) => (
          <option value={name} />
        ))}
      </datalist>
      {level === "events" && (
        <label class="inline">
          Until (UTC)
          <input
            type="date"
            value={queried("until")}
            onChange={(event) => go(timelineHref({ about, level, until: event.currentTarget.value }), true)}
          />
        </label>
      )}
      <div class="choice" role="group" aria-label="Detail">
        {(["Events", "Decisions", "Messages"] as const).map((title) => {
          const one = title.toLowerCase() as Level;
          const isRefused = refusal !== "" && one !== "events";
          return isRefused ? (
            <button disabled title={refusal}>
              {title}
            </button>
          ) : (
            <a href={hrefs[one]} aria-current={one === level || undefined}>
              {title}
            </a>
          );
        })}
      </div>
    </form>
  );
}

function Details({
  step: { text, where, timeMs, why = [], line, links = [] },
  isChosen,
}: {
  step: Step;
  isChosen: boolean;
}) {
  return (
    <aside id="step" class={isChosen ? "chosen" : ""} aria-label="The selected step" tabIndex={0}>
      <h2>
        <Said text={text} />
      </h2>
      <p class="quiet">{[where, timeMs && timeText(timeMs)].filter(Boolean).join(" · ")}</p>
      {why.map(([title, reason]) => (
        <>
          <h3>{title}</h3>
          <p>
            <Prose text={reason} />
          </p>
        </>
      ))}
      {line && <h3>The line in the trace</h3>}
      {line && <pre class="command">{JSON.stringify(line, null, 2)}</pre>}
      {links.map(({ label, href }) => (
        <a href={href}>{label}</a>
      ))}
    </aside>
  );
}

function Legend({ about }: { about: string }) {
  return (
    <p class="legend">
      <span>
        <svg aria-hidden="true">
          <rect class="runs" x={3} width={12} height={18} />
        </svg>
        runs {about}
      </span>
      <span>
        <svg aria-hidden="true">
          <rect class="runs maybe" x={3} width={12} height={18} />
        </svg>
        may still run it
      </span>
      <span>
        <svg aria-hidden="true">
          <line class="life silent" x1={9} x2={9} y2={18} />
        </svg>
        silent
      </span>
      <span>
        <svg aria-hidden="true" style={{ width: "30px" }}>
          <line class="agreed" x1={5} x2={25} y1={9} y2={9} />
          <circle class="step" cx={5} cy={9} r={5} />
          <circle class="step stored" cx={25} cy={9} r={4} />
        </svg>
        decided together
      </span>
    </p>
  );
}
