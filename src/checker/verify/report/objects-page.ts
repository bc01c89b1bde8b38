/** Formats a verdict about a history as a self-contained HTML page: clients as rows, operations as bars in time. */

import { present } from "../../../base/assert.ts";
import type { CheckedObject, ObjectVerdict } from "../objects/object-check.ts";
import { type ObjectOperation, operationText } from "../objects/object-operation.ts";
import { escaped, scriptSafe } from "./html-text.ts";
import { pageStyle } from "./page-style.ts";
import type { HistoryData, ShownObject, ShownOperation } from "./report-data.ts";
import { reportScript } from "./report-script.ts";

const style = `${pageStyle}
h1.good { color: var(--ink); } select { font: inherit; color: inherit; background: var(--card); max-width: 300px; padding: 3px; }
#names { left: 0; width: 90px; height: auto; float: left; border: 0; border-right: 1px solid var(--rule); }
.bar rect { fill: var(--code); stroke: var(--life); rx: 4; cursor: pointer; } .bar.placed rect { stroke: var(--arrow); }
.bar.left rect, .bar.culprit rect { fill: var(--badPaper); stroke: var(--bad); } .bar.culprit rect { stroke-width: 3; }
.bar.chosen rect { fill: var(--chosen); } .bar text { pointer-events: none; } .order { stroke: var(--arrow); fill: none; opacity: .6; }
.point { fill: var(--arrow); }
`;

const titles: Readonly<Record<ObjectVerdict["kind"], string>> = {
  linearizable: "Linearizable",
  violated: "Not linearizable",
  undecided: "Undecided",
  stopped: "Stopped before the end",
};

/** Returns the page. `path` is the file of the history. */
export function objectsPage(verdict: ObjectVerdict, path: string): string {
  const { kind, model, operations, objects } = verdict;
  const worstFirst = [...objects].sort((a, b) => rank(a) - rank(b));
  const data: HistoryData = { path, objects: worstFirst.map(objectData) };
  const what = `${operations} operations on ${objects.length} ${objects.length === 1 ? "object" : "objects"}, model ${model}`;
  return [
    '<!doctype html><html lang="en"><head><meta charset="utf-8">',
    '<meta name="viewport" content="width=device-width, initial-scale=1">',
    `<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'">`,
    `<title>${escaped(`blixard verify: ${path}`)}</title><style>${style}</style></head><body>`,
    `<header><h1 class="${kind === "linearizable" ? "good" : "bad"}">${titles[kind]}: ${escaped(path)}</h1><p>${escaped(what)}.</p></header>`,
    '<nav><select id="objects" title="object"></select><button id="failure">to the impossible result</button>',
    '<button id="closer" title="zoom in">+</button><button id="wider" title="zoom out">−</button>',
    '<input id="search" type="search" placeholder="find a client, an operation, a value"><span id="summary"></span></nav>',
    '<main><div id="plane"><div id="height"><svg id="drawing" xmlns="http://www.w3.org/2000/svg"></svg></div></div><aside id="details"></aside></main>',
    `<script type="application/json" id="data">${scriptSafe(JSON.stringify(data))}</script>`,
    `<script>${reportScript("history-program")}</script></body></html>`,
    "",
  ].join("\n");
}

function rank({ kind }: CheckedObject): number {
  return ["violated", "undecided", "linearizable"].indexOf(kind);
}

function objectData({ key, kind, operations, order, after, violation }: CheckedObject): ShownObject {
  const orderIndices = new Map(order.map(({ number }, index) => [number, index]));
  const left = new Set(violation?.unplaced.map(({ number }) => number));
  const times = operations.flatMap(({ invokedAt, returnedAt }) =>
    returnedAt === null ? [invokedAt] : [invokedAt, returnedAt],
  );
  const columns = new Map([...new Set(times)].sort((a, b) => a - b).map((time, column) => [time, column]));
  const columnOf = (time: number): number => present(columns.get(time), "each time has a column");
  const bar = (operation: ObjectOperation): ShownOperation => ({
    client: operation.process,
    text: operationText(operation),
    from: columnOf(operation.invokedAt),
    to: operation.returnedAt === null ? null : columnOf(operation.returnedAt),
    line: operation.line,
    orderIndex: orderIndices.get(operation.number) ?? null,
    isLeft: left.has(operation.number),
    isCulprit: violation?.culprit.number === operation.number,
  });
  const bars = [...operations].sort((a, b) => a.invokedAt - b.invokedAt).map(bar);
  return { key, kind, after, isFirst: violation?.isFirst ?? null, columns: columns.size, operations: bars };
}
