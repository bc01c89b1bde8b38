/** Formats a finding as a self-contained HTML page with an interactive space-time diagram of the lines around it. */

import { basename } from "node:path";
import { parseObject } from "../../../base/json.ts";
import { laneStyle } from "../../../trace/lane-drawing.ts";
import { namesById, shortName } from "../../../trace/render.ts";
import type { TraceLine } from "../../../trace/event.ts";
import { TraceFault } from "../../../trace/fault.ts";
import { MessageMatcher } from "../../../trace/reading/messages.ts";
import { withNames } from "../explanations/node-names.ts";
import { escaped, scriptSafe } from "./html-text.ts";
import { pageStyle } from "./page-style.ts";
import type { FindingData, ShownLine } from "./report-data.ts";
import { reportScript } from "./report-script.ts";
import type { RejectedVerdict, UndecidedVerdict, WrittenLine } from "../verdict.ts";

type Found = RejectedVerdict | UndecidedVerdict;

/** A line with its position. */
interface Placed {
  readonly line: TraceLine;
  readonly file: string;
  readonly number: number;
}

export interface PageOptions {
  /** Maximum numbers of lines before and after the finding. */
  readonly before?: number;
  readonly after?: number;
}

interface Row extends Placed {
  /**
   * Position in the run of the line that sent the received message. Undefined if it is unknown or if the line receives
   * nothing.
   */
  readonly sender: number | undefined;
  /** Position of this line in the run. */
  readonly index: number;
}

/**
 * Returns the page. `lines` are the merged lines of the run. They are iterated once, up to the last one that is shown.
 */
export function findingPage(
  verdict: Found,
  lines: Iterable<Placed>,
  { before = 12_000, after = 3_000 }: PageOptions = {},
): string {
  const { rows, left, more } = around(verdict, lines, before, after);
  const names = namesById(verdict.nodes);
  const data = { ...pageData(verdict, rows, left, more, names), ...excerptData(verdict) };
  const title = `blixard verify: ${verdict.kind} at ${verdict.file}:${verdict.line}`;
  return [
    '<!doctype html><html lang="en"><head><meta charset="utf-8">',
    '<meta name="viewport" content="width=device-width, initial-scale=1">',
    `<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'">`,
    `<title>${escaped(title)}</title><style>${pageStyle}${laneStyle}</style></head><body>`,
    `<header><h1>${escaped(titleOf(verdict))}</h1><p>${escaped(withNames(verdict.what, names))}.</p>`,
    `${verdict.explanation === undefined ? "" : `<p><b>${escaped(verdict.explanation.sentence)}</b></p>`}</header>`,
    '<nav><button id="failure">to the failing line</button><button id="closer" title="zoom in">+</button><button id="wider" title="zoom out">−</button>',
    '<input id="search" type="search" placeholder="find an event, a node, a value"><span id="summary"></span></nav>',
    '<main><div id="plane"><div id="names"></div><div id="height"><svg id="drawing" xmlns="http://www.w3.org/2000/svg"></svg></div></div><aside id="details"></aside></main>',
    `<script type="application/json" id="data">${scriptSafe(JSON.stringify(data))}</script>`,
    `<script>${reportScript("finding-program")}</script></body></html>`,
    "",
  ].join("\n");
}

function titleOf(verdict: Found): string {
  const code = verdict.kind === "undecided" ? "UNDECIDED" : verdict.code;
  return `${code} at ${verdict.file}${verdict.line === 0 ? "" : `:${verdict.line}`}`;
}

/** Returns the lines of another system. Each value of their field `node` has a lane, or else each file. */
function excerptData({ excerpt, blocked = [], states, steps }: Found): Partial<FindingData> {
  if (excerpt === undefined) return {};
  // The last line of the excerpt is the first of those that cannot follow.
  const all = [...excerpt, ...blocked.slice(1)];
  const spans = rowSpans(all.map(({ interval }) => interval));
  const rows = all.map(({ file, line, text, node, action }, index) => {
    const fields = parseObject(text) ?? {};
    const name = [action, fields["action"], fields["event"]].find((field) => typeof field === "string") ?? "Step";
    return {
      file,
      number: line,
      text,
      span: spans[index],
      why: index < excerpt.length ? undefined : blocked[index - excerpt.length + 1]?.why,
      event: { event: name, node: node ?? basename(file), clock: line },
    };
  });
  const nodes = [...new Set(rows.map(({ event }) => event.node))].sort();
  const files = [...new Set(all.map(({ file }) => file))];
  const lines = rows.map((row) => ({
    ...row,
    column: nodes.indexOf(row.event.node),
    file: files.indexOf(row.file),
    state: states.find(({ file, line }) => file === row.file && line === row.number)?.state,
  }));
  const failing = excerpt.length - 1;
  return { nodes: nodes.map((id) => ({ id, name: id })), files, lines, failing, left: Math.max(0, steps - failing) };
}

/**
 * Returns for each interval the first and the last row that it covers. The rows have the order of the search, so the
 * time of a row is the latest start up to it.
 */
function rowSpans(intervals: readonly WrittenLine["interval"][]): readonly ShownLine["span"][] {
  let latest = Number.NEGATIVE_INFINITY;
  const times = intervals.map((interval) => (latest = Math.max(latest, interval?.[0] ?? latest)));
  return intervals.map((interval, row) => {
    if (interval === undefined) return undefined;
    const [start, end] = interval;
    return [
      times.findIndex((time) => time >= start),
      Math.max(
        row,
        times.findLastIndex((time) => time <= end),
      ),
    ];
  });
}

/** Returns the rows to show, the number of lines before them, and whether more lines follow. */
function around(
  verdict: Found,
  lines: Iterable<Placed>,
  before: number,
  after: number,
): { rows: readonly Row[]; left: number; more: boolean } {
  const matcher = new MessageMatcher();
  let rows: Row[] = [];
  let index = 0;
  let failing = -1;
  let more = false;
  for (const { line, file, number } of readable(lines)) {
    more = failing >= 0 && index > failing + after;
    if (more) break;
    rows.push({ line, file, number, index, sender: matcher.match(line, index) });
    if (file === verdict.file && number === verdict.line) failing = index;
    index++;
    if (failing < 0 && rows.length > 2 * before + 1) rows = rows.slice(-before);
  }
  const first = (failing < 0 ? index : failing) - before;
  const shown = rows.filter((row) => row.index >= first);
  return { rows: shown, left: shown[0]?.index ?? 0, more };
}

/** Returns the lines up to the first that cannot be read. The finding contains that error. */
function* readable(lines: Iterable<Placed>): Generator<Placed> {
  try {
    yield* lines;
  } catch (error) {
    if (!(error instanceof TraceFault)) throw error;
  }
}

function pageData(
  verdict: Found,
  rows: readonly Row[],
  left: number,
  more: boolean,
  names: ReadonlyMap<string, string>,
): FindingData {
  const nodes = [...verdict.nodes].sort((a, b) => (a.name < b.name ? -1 : 1)).map(({ node }) => node);
  const files = [...new Set(rows.map(({ file }) => file))];
  const states = new Map(verdict.states.map(({ file, line, state }) => [`${file}:${line}`, state]));
  const lines = rows.map(({ line, file, number, sender }) => ({
    column: nodes.indexOf(line.node),
    file: files.indexOf(file),
    number,
    ...(sender === undefined || sender < left ? {} : { sender: sender - left }),
    ...(sender !== undefined && sender < left ? { early: true } : {}),
    ...(states.has(`${file}:${number}`) ? { state: states.get(`${file}:${number}`) } : {}),
    event: line,
  }));
  const failing = rows.findIndex(({ file, number }) => file === verdict.file && number === verdict.line);
  const { what, explanation, next, differences, stateBefore, stateAfter } = verdict;
  // Show the variables of the node first, because the common ones are long.
  const own = stateBefore.filter(({ atNode }) => atNode !== undefined);
  const shared = stateBefore.filter(({ atNode }) => atNode === undefined);
  const finding = {
    what: withNames(what, names),
    sentence: explanation?.sentence,
    next,
    differences,
    stateBefore: [...own, ...shared],
    stateAfter,
  };
  return {
    nodes: nodes.map((node) => ({ id: node, name: shortName(node, names) })),
    files,
    lines,
    failing,
    left,
    more,
    finding,
  };
}
