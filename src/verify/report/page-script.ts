import { LaneDrawing } from "../../trace/lane-drawing.ts";

/**
 * Script of the HTML page for a finding. It draws the visible rows and shows the details of the selected one. It
 * inserts texts only through `textContent`, so that nothing in a trace can become HTML. Under `bin/dev.js`, the source
 * text of a class calls `__name`.
 */
export const pageScript = String.raw`"use strict";
const __name = (named) => named;
const LaneDrawing = ${LaneDrawing.toString()};
const data = JSON.parse(document.getElementById("data").textContent);
const { nodes, files, lines, failing, finding } = data;
const byId = (id) => document.getElementById(id);
const [plane, names, height, drawing, details, summary, search] = ["plane", "names", "height", "drawing", "details", "summary", "search"].map(byId);
const svgSpace = "http://www.w3.org/2000/svg";
const left = 84;
const laneWidth = Math.max(44, ...nodes.map(({ name }) => Math.min(140, 9 * name.length + 12)));
const textX = left + nodes.length * laneWidth + 12;
const marks = lines.map(({ column, sender, early }, at) => ({ lane: column, sender, isSentEarlier: early, isBad: at === failing }));
let rowHeight = 24;
let width = 0;
let chosen = -1;

const receivers = new Map();
lines.forEach((line, at) => {
  if (line.sender === undefined) return;
  if (!receivers.has(line.sender)) receivers.set(line.sender, []);
  receivers.get(line.sender).push(at);
});

function element(parent, name, attributes, text) {
  const made = parent.namespaceURI === svgSpace ? document.createElementNS(svgSpace, name) : document.createElement(name);
  for (const [key, value] of Object.entries(attributes || {})) made.setAttribute(key, value);
  if (text !== undefined) made.textContent = text;
  parent.append(made);
  return made;
}

function layOut() {
  width = Math.max(plane.clientWidth, textX + 280);
  height.style.height = lines.length * rowHeight + "px";
  names.style.width = height.style.width = width + "px";
  names.replaceChildren();
  nodes.forEach((node, lane) => Object.assign(element(names, "span", { title: node.id }, node.name).style, { left: left + lane * laneWidth + "px", width: laneWidth + "px" }));
}

/** Rows in sight, with some above and below. */
function span() {
  const top = Math.max(0, plane.scrollTop - 26);
  const first = Math.max(0, Math.floor(top / rowHeight) - 10);
  return [first, Math.min(lines.length, Math.ceil((top + plane.clientHeight) / rowHeight) + 10)];
}

function draw() {
  const [first, last] = span();
  drawing.replaceChildren();
  drawing.style.top = first * rowHeight + "px";
  drawing.setAttribute("width", width);
  drawing.setAttribute("height", (last - first) * rowHeight);
  drawing.setAttribute("viewBox", [0, first * rowHeight, width, (last - first) * rowHeight].join(" "));
  for (let at = first; at < last; at++) drawRow(at);
  const lanes = new LaneDrawing({ lanes: nodes, rows: marks, stretches: [] }, { lane: laneWidth, row: rowHeight, first, last });
  drawShapes(element(drawing, "g", { id: "lanes", transform: "translate(" + left + ")" }), lanes.shapes(chosen));
}

function drawShapes(parent, shapes) {
  for (const [tag, attributes, children = []] of shapes) drawShapes(element(parent, tag, attributes), children);
}

function drawRow(at) {
  const { event, column } = lines[at];
  const row = element(drawing, "g", { class: "row" + (at === failing ? " bad" : "") + (at === chosen ? " chosen" : ""), "data-at": at });
  element(row, "rect", { x: 0, y: at * rowHeight, width, height: rowHeight });
  const y = (at + 0.5) * rowHeight + 4;
  if (rowHeight >= 12) element(row, "text", { class: "quiet", x: 18, y }, String(event.clock));
  if (rowHeight < 10) return;
  const text = element(row, "text", { x: textX, y });
  element(text, "tspan", { "font-weight": 600 }, nodes[column].name);
  element(text, "tspan", {}, " " + event.event);
  text.style.fontSize = Math.max(8, Math.min(14, rowHeight * 0.55)) + "px";
}

function table(title, rows) {
  if (rows.length === 0) return;
  element(details, "h2", {}, title);
  const body = element(element(details, "table"), "tbody");
  for (const [name, value] of rows) {
    const row = element(body, "tr");
    element(row, "td", {}, name);
    element(row, "td", {}, withNames(String(value)));
  }
}

function withNames(text) {
  for (const { id, name } of nodes) text = text.split(id).join(name);
  return text;
}

function showWhy() {
  element(details, "h2", {}, "Why it does not fit");
  element(details, "p", {}, finding.what + ".");
  if (finding.sentence) element(details, "p", {}, finding.sentence);
  if (finding.next) element(details, "p", {}, finding.next);
  for (const { at, conjunct, within, values } of finding.differences) {
    element(details, "p", { class: "quiet" }, at + (within.length ? "   in " + within.join(" > ") : ""));
    element(details, "pre", { class: "bad" }, conjunct + values.map(({ expression, value }) => "\n    " + withNames(expression + (value === "TRUE" || value === "FALSE" ? " is " : " = ") + value)).join(""));
  }
  table("What the step makes of the state", finding.stateAfter.map(({ name, value, atNode }) => [name, atNode === undefined ? value : atNode]));
}

/** What the trace itself last said of the node. */
function eventBefore(at) {
  const { column, event } = lines[at];
  for (let k = at - 1; k >= 0; k--) {
    const other = lines[k];
    if (other.column === column && other.event.group === event.group && other.event.role !== undefined) return [k, other.event];
  }
  return undefined;
}

function showState(at) {
  const { state, event } = lines[at];
  const exact = at === failing ? finding.stateBefore.map(({ name, value, atNode }) => [name, atNode === undefined ? value : atNode]) : state && state.map(({ name, value }) => [name, value]);
  if (exact && exact.length > 0) return table("State of " + nodes[lines[at].column].name + " before it, as the specification has it", exact);
  const before = eventBefore(at);
  if (before === undefined || event.event === "Header") return;
  const { role, term, lastLogIndex, commitIndex, clock } = before[1];
  table("State of " + nodes[lines[at].column].name + " before it, as its line of clock " + clock + " tells", Object.entries({ role, term, lastLogIndex, commitIndex }));
}

function choose(at, scroll) {
  if (at < 0 || at >= lines.length) return;
  chosen = at;
  const { event, file, number, column, sender, early } = lines[at];
  details.replaceChildren();
  element(details, "h2", {}, event.event + " of " + nodes[column].name + ", clock " + event.clock);
  element(details, "p", { class: "quiet" }, files[file] + ":" + number);
  if (at === failing) showWhy();
  if (sender !== undefined) element(details, "p", {}, "It received what " + nodes[lines[sender].column].name + " sent at clock " + lines[sender].event.clock + ".");
  if (early) element(details, "p", {}, "What it received was sent before the lines shown here.");
  if (sender === undefined && !early && event.from !== undefined) element(details, "p", {}, "No line is known that sent what it received.");
  const heard = (receivers.get(at) || []).map((other) => nodes[lines[other].column].name + " at clock " + lines[other].event.clock);
  if (heard.length > 0) element(details, "p", {}, "Received by " + heard.join(", ") + ".");
  element(details, "h2", {}, "The line");
  element(details, "pre", {}, JSON.stringify(event, null, 2));
  showState(at);
  details.scrollTop = 0;
  if (scroll) plane.scrollTop = at * rowHeight - plane.clientHeight / 2 + 26;
  draw();
}

function zoom(factor, middle) {
  const at = (plane.scrollTop + middle - 26) / rowHeight;
  rowHeight = Math.max(4, Math.min(64, rowHeight * factor));
  layOut();
  plane.scrollTop = at * rowHeight - middle + 26;
  draw();
}

function find(text, from) {
  const wanted = text.toLowerCase();
  for (let step = 1; step <= lines.length; step++) {
    const at = (from + step) % lines.length;
    const { event, column } = lines[at];
    if ((nodes[column].name + " " + JSON.stringify(event)).toLowerCase().includes(wanted)) return at;
  }
  return -1;
}

drawing.addEventListener("click", (event) => {
  const row = event.target.closest("[data-at]");
  if (row) choose(Number(row.getAttribute("data-at")), false);
});
plane.addEventListener("scroll", () => requestAnimationFrame(draw));
plane.addEventListener("wheel", (event) => {
  if (!event.ctrlKey) return;
  event.preventDefault();
  zoom(event.deltaY < 0 ? 1.15 : 1 / 1.15, event.clientY - plane.getBoundingClientRect().top);
}, { passive: false });
addEventListener("resize", () => { layOut(); draw(); });
addEventListener("keydown", (event) => {
  if (event.target === search) return;
  const moves = { ArrowDown: 1, j: 1, ArrowUp: -1, k: -1 };
  if (moves[event.key] !== undefined) { event.preventDefault(); choose(chosen + moves[event.key], true); }
  if (event.key === "+" || event.key === "-") zoom(event.key === "+" ? 1.25 : 0.8, plane.clientHeight / 2);
});
byId("closer").onclick = () => zoom(1.25, plane.clientHeight / 2);
byId("wider").onclick = () => zoom(0.8, plane.clientHeight / 2);
byId("failure").onclick = () => choose(failing, true);
search.addEventListener("keydown", (event) => {
  if (event.key === "Enter" && search.value !== "") choose(find(search.value, chosen), true);
});
summary.textContent = lines.length + " lines shown" + (data.left > 0 ? ", " + data.left + " before them" : "") + (data.more ? ", more behind them" : "") + "; arrow keys move, ctrl and wheel zoom";
layOut();
if (failing >= 0) choose(failing, true);
else { showWhy(); plane.scrollTop = lines.length * rowHeight; draw(); }
`;
