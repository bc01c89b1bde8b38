/** The screen of a VM. noVNC speaks its protocol over the calls `Vnc` and `Feed` instead of a WebSocket. */

import RFB from "@novnc/novnc";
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

const keys = { Ctrl: [0xffe3, "ControlLeft"], Alt: [0xffe9, "AltLeft"], Shift: [0xffe1, "ShiftLeft"] } as const;
let viewer: RFB | undefined;
let pressed: readonly Modifier[] = [];

function channelFor(session: string, close: () => void) {
  let offset = 0;
  const send = inputQueue(async (piece) => {
    const outcome = await call<{ received: number; closed: boolean }>("Vm.Feed", {
      session,
      offset,
      data: toBase64(piece),
    });
    if ("error" in outcome || outcome.value.closed) return (close(), null);
    const taken = Math.max(0, outcome.value.received - offset);
    offset += taken;
    return taken;
  });
  return {
    send,
    close,
    binaryType: "arraybuffer",
    protocol: "",
    readyState: "open",
    onerror: null,
    onopen: null,
    onmessage: (_message: { data: ArrayBuffer }): void => {},
    onclose: (_event: object): void => {},
  };
}

whileVisible(async (hidden) => {
  const session = crypto.randomUUID();
  const closed = new AbortController();
  const channel = channelFor(session, () => closed.abort());
  let isOpen = false;
  for await (const outcome of stream<string>(
    "Vm.Vnc",
    { name: parameter("name"), session },
    AbortSignal.any([hidden, closed.signal]),
  )) {
    if ("error" in outcome) {
      showStatus(`No screen: ${outcome.error.message}. ${outcome.error.next}`);
      break;
    }
    if (!isOpen) {
      showStatus("");
      viewer = Object.assign(new RFB(guestElement(), channel), { scaleViewport: true, background: "none" });
      viewer.addEventListener("connect", () => (guestElement().dataset["state"] = "connected"));
    }
    isOpen = true;
    if (outcome.value !== "") channel.onmessage({ data: fromBase64(outcome.value).buffer });
  }
  channel.readyState = "closed";
  channel.onclose({ code: 1000 });
  return "again";
});

function setPressed(wanted: readonly Modifier[]): void {
  for (const key of ["Ctrl", "Alt"] as const)
    if (wanted.includes(key) !== pressed.includes(key))
      viewer?.sendKey(keys[key][0], keys[key][1], wanted.includes(key));
  pressed = wanted;
}

/** Types for a guest with the keyboard layout of the USA. */
function type(text: string): void {
  for (const character of text) {
    const needsShift = /[A-Z~!@#$%^&*()_+{}|:"<>?]/.test(character);
    if (needsShift) viewer?.sendKey(...keys.Shift, true);
    viewer?.sendKey({ "\n": 0xff0d, "\t": 0xff09 }[character] ?? character.charCodeAt(0), null);
    if (needsShift) viewer?.sendKey(...keys.Shift, false);
  }
}

// Release the modifiers in a timer, so that noVNC sends the key first.
addEventListener("keyup", () => pressed.length > 0 && setTimeout(() => (setPressed([]), report("released"))), true);

onOrders((order) => {
  if (order.is === "hold") setPressed(order.held);
  if (order.is === "type") type(order.text);
  viewer?.focus();
});
