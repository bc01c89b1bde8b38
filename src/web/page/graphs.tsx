/** The graphs of a VM or a worker. `charts.ts` draws them, and is loaded when the first one is shown. */

import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { UsageData } from "../../client/monitoring/usage-text.ts";
import { type RangeName, rangeNames } from "../../monitoring/usage/series.ts";
import { asSentence } from "../sentence.ts";
import type { Charts } from "./charts.ts";
import { Heading } from "./parts.tsx";
import { call, pause, whileVisible } from "./server.ts";

const titles: Readonly<Record<RangeName, string>> = { hour: "Hour", day: "Day", week: "Week" };
const refreshMs = 4_000;
/** In a variable, so that the bundler leaves the file out. */
const chartsFile = "/files/charts.js";

export function VmGraphs({ name }: { name: string }) {
  return <Graphs service="Vm" name={name} />;
}

export function WorkerGraphs({ names }: { names: readonly string[] }) {
  const [chosen, choose] = useState("");
  const name = names.includes(chosen) ? chosen : names[0];
  if (name === undefined) return null;
  return (
    <Graphs service="Worker" name={name}>
      {names.length > 1 && (
        <select aria-label="Worker in the graphs" value={name} onChange={(event) => choose(event.currentTarget.value)}>
          {names.map((one) => (
            <option key={one}>{one}</option>
          ))}
        </select>
      )}
    </Graphs>
  );
}

function Graphs({ service, name, children }: { service: "Vm" | "Worker"; name: string; children?: ComponentChildren }) {
  const [range, setRange] = useState<RangeName>("hour");
  const [notes, setNotes] = useState<readonly string[]>([]);
  const container = useRef<HTMLDivElement>(null);
  const charts = useRef<Charts | null>(null);
  useEffect(() => () => charts.current?.close(), []);
  useEffect(() => {
    let isShown = false;
    const refresh = async (signal: AbortSignal): Promise<void> => {
      const [{ Charts }, outcome] = await Promise.all([
        import(chartsFile) as Promise<typeof import("./charts.ts")>,
        call<UsageData>(`${service}.Usage`, { name, range }),
      ]);
      if (signal.aborted || container.current === null) return;
      charts.current ??= new Charts(container.current, service === "Worker");
      // After an error the curves stay, unless they are those of another worker or period.
      if ("value" in outcome || !isShown) charts.current.show("value" in outcome ? outcome.value : null);
      isShown ||= "value" in outcome;
      setNotes("value" in outcome ? outcome.value.missing : [`the graphs are not current: ${outcome.error.message}`]);
    };
    return whileVisible(async (signal) => {
      await refresh(signal).catch(() => setNotes(["the graphs could not be loaded. Load the page again"]));
      return pause(refreshMs).then(() => "again");
    });
  }, [service, name, range]);
  return (
    <section class="graphs">
      <Heading title={service === "Vm" ? "Usage" : `Usage of ${name}`}>
        {children}
        <div class="choice" role="group" aria-label="Period">
          {rangeNames.map((one) => (
            <button type="button" aria-pressed={one === range} onClick={() => setRange(one)}>
              {titles[one]}
            </button>
          ))}
        </div>
      </Heading>
      <div ref={container} class="charts" />
      {notes.map((note) => (
        <p class="note quiet">{asSentence(note)}</p>
      ))}
    </section>
  );
}
