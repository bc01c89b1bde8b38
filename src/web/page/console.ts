/** The serial console of a VM, or the output of a program. The last output stays when it ends. */

import { Terminal } from "@xterm/xterm";
import {
  fromBase64,
  guestElement,
  inputQueue,
  type Modifier,
  onOrders,
  parameter,
  report,
  showStatus,
  toBase64,
} from "./guest-frame.ts";
import { call, stream, whileVisible } from "./server.ts";

const name = parameter("name");
const mayType = parameter("types") === "yes";
const terminal = new Terminal({
  convertEol: true,
  disableStdin: !mayType,
  scrollback: 5_000,
  fontSize: 12,
  lineHeight: 1.2,
  fontFamily: 'ui-monospace, "SF Mono", Menlo, Consolas, "DejaVu Sans Mono", monospace',
  theme: { background: "#15191c", foreground: "#dfe4e7" },
  // A guest must not open addresses in the browser.
  linkHandler: { activate: () => {} },
});
terminal.open(guestElement());

// Do not answer terminal queries (CSI n, CSI c). Old output is replayed, possibly in several tabs, and each answer
// would be typed into the guest again.
for (const final of ["n", "c"]) {
  for (const prefix of ["", "?", ">"])
    terminal.parser.registerCsiHandler(prefix ? { prefix, final } : { final }, () => true);
}

function fit(): void {
  const screen = guestElement().querySelector(".xterm-screen")?.getBoundingClientRect();
  const { clientWidth, clientHeight } = guestElement();
  if (screen === undefined || screen.width === 0) return;
  const columns = Math.floor(((clientWidth - 14) * terminal.cols) / screen.width);
  terminal.resize(Math.max(20, columns), Math.max(4, Math.floor((clientHeight * terminal.rows) / screen.height)));
}
new ResizeObserver(fit).observe(guestElement());

const send = inputQueue(async (piece) => {
  const outcome = await call("Vm.Type", { name, data: toBase64(piece) });
  showStatus("error" in outcome ? `Not typed: ${outcome.error.message}` : "");
  return "error" in outcome ? null : piece.length;
});
const type = (text: string): void => send(new TextEncoder().encode(text));

let pressed: readonly Modifier[] = [];
terminal.onData((text) => {
  const key = pressed.includes("Ctrl") && text.length === 1 ? String.fromCharCode(text.charCodeAt(0) & 0x1f) : text;
  type(pressed.includes("Alt") ? `\u001b${key}` : key);
  if (pressed.length > 0) report("released");
  pressed = [];
});

onOrders((order) => {
  if (order.is === "hold") pressed = order.held;
  if (order.is === "type") type(order.text.replaceAll("\n", "\r"));
  terminal.focus();
});

whileVisible(async (signal) => {
  let isFirst = true;
  for await (const outcome of stream<string>(`${parameter("service")}.Logs`, { name }, signal)) {
    if ("error" in outcome) return (showStatus(`No new output: ${outcome.error.message}`), "again");
    // Clear the terminal, because each new stream replays the last lines.
    if (isFirst) terminal.reset();
    if (isFirst) showStatus("");
    isFirst = false;
    await new Promise<void>((written) => terminal.write(fromBase64(outcome.value), written));
  }
  return "done";
});
