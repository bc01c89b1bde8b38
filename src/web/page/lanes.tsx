/** Draws a timeline: nodes are lanes, time runs down. Each row is a sentence, so the list is complete by itself. */

import { type ComponentChildren, h } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { LaneDrawing, laneStyle, type Shape, type Sight } from "../../trace/lane-drawing.ts";
import type { Step, Timeline } from "../page-data.ts";
import { authorText } from "../sentence.ts";
import { clockTime, dayOf, Said } from "./parts.tsx";

interface LanesProps {
  readonly timeline: Timeline;
  readonly label: string;
  /** With `onSelect`, the list works like a list box. */
  readonly selected?: number;
  readonly onSelect?: (row: number) => void;
}

// The content security policy allows no `<style>` element.
const sheet = new CSSStyleSheet();
sheet.replaceSync(laneStyle);
document.adoptedStyleSheets = [sheet];

const steps: Record<string, number> = {
  ArrowDown: 1,
  j: 1,
  ArrowUp: -1,
  k: -1,
  PageDown: 15,
  PageUp: -15,
  End: 1e6,
  Home: -1e6,
};

/** Number of rows that are drawn beyond the window. The drawn range moves in steps of this size. */
const rowsBeyond = 20;

function useSight(list: { readonly current: HTMLElement | null }): Sight {
  const [sight, setSight] = useState<Sight>({ lane: 40, row: 36, first: 0, last: 2 * rowsBeyond });
  useLayoutEffect(() => {
    const look = (): void => {
      if (list.current === null) return;
      const style = getComputedStyle(list.current);
      const [lane = 40, row = 36] = ["--lane", "--row"].map((name) => parseFloat(style.getPropertyValue(name)));
      const top =
        Math.max(0, Math.floor(-list.current.getBoundingClientRect().top / row / rowsBeyond) - 1) * rowsBeyond;
      const next = { lane, row, first: top, last: top + Math.ceil(innerHeight / row) + 3 * rowsBeyond };
      setSight((before) => (JSON.stringify(before) === JSON.stringify(next) ? before : next));
    };
    look();
    for (const event of ["scroll", "resize"]) addEventListener(event, look);
    return () => ["scroll", "resize"].forEach((event) => removeEventListener(event, look));
  }, []);
  return sight;
}

export function Lanes({ timeline, label, selected = -1, onSelect }: LanesProps) {
  const { lanes, rows } = timeline;
  const list = useRef<HTMLOListElement>(null);
  const sight = useSight(list);
  const isMoved = useRef(false);
  useEffect(() => {
    if (isMoved.current) list.current?.querySelector<HTMLElement>("[aria-selected=true]")?.focus();
    isMoved.current = false;
  });
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = steps[event.key];
    if (step === undefined || onSelect === undefined) return;
    event.preventDefault();
    isMoved.current = true;
    onSelect(Math.max(0, Math.min(rows.length - 1, selected + step)));
  };
  const times = timesOf(rows);
  const isShown = (at: number): boolean => (at >= sight.first && at < sight.last) || at === selected;
  return (
    <div>
      <div class={lanes.some((name) => name.length > sight.lane / 10) ? "names long" : "names"} aria-hidden="true">
        {lanes.map((name) => (
          <span title={name}>{name}</span>
        ))}
      </div>
      <div class="drawing">
        <ol
          ref={list}
          class="timeline"
          aria-label={label}
          role={onSelect ? "listbox" : "list"}
          onKeyDown={onKeyDown}
          style={{ "--lanes": lanes.length, "--rows": rows.length }}
        >
          {rows.map(
            (row, at) =>
              isShown(at) && (
                <Row
                  key={row.id}
                  row={row}
                  at={at}
                  onSelect={onSelect}
                  count={rows.length}
                  time={times[at] ?? ""}
                  isSelected={at === selected}
                />
              ),
          )}
        </ol>
        <svg width={lanes.length * sight.lane} height={rows.length * sight.row} aria-hidden="true">
          {new LaneDrawing(timeline, sight).shapes(selected).map(elementOf)}
        </svg>
      </div>
    </div>
  );
}

/**
 * Returns the time label of each row. Omits a repeated time, and adds the day if it differs from that of the previous
 * row, or for the first row from today.
 */
function timesOf(rows: readonly Step[]): readonly string[] {
  let day = dayOf(Date.now());
  let time = "";
  return rows.map(({ timeMs }) => {
    if (timeMs === undefined) return "";
    const before = [day, time];
    day = dayOf(timeMs);
    time = clockTime(timeMs);
    return day === before[0] ? (time === before[1] ? "" : time) : `${day}\n${time}`;
  });
}

interface RowProps {
  readonly row: Step;
  readonly at: number;
  readonly count: number;
  readonly time: string;
  readonly isSelected: boolean;
  readonly onSelect: ((row: number) => void) | undefined;
}

function Row({ row, at, count, time, isSelected, onSelect }: RowProps) {
  const { text, entry, by, isBad, beginsUnchecked } = row;
  const option = onSelect && {
    role: "option" as const,
    "aria-selected": isSelected,
    tabIndex: isSelected ? 0 : -1,
    onClick: () => onSelect(at),
  };
  return (
    <li
      {...option}
      class={`${isBad ? "bad" : ""} ${beginsUnchecked ? "unchecked" : ""}`}
      style={{ "--at": at }}
      aria-posinset={at + 1}
      aria-setsize={count}
    >
      <time>{time}</time>
      <span>
        <Said text={text} />
      </span>
      <span class="by">{[entry && `entry ${entry}`, by && `by ${authorText(by)}`].filter(Boolean).join(" · ")}</span>
      {beginsUnchecked && <span class="rule">not checked yet</span>}
    </li>
  );
}

function elementOf([tag, attributes, children = []]: Shape): ComponentChildren {
  return h(tag, attributes, children.map(elementOf));
}
