/** What the documents of the console and the screen share, and how the page talks to them. */

export type Modifier = "Ctrl" | "Alt";

/** From the page to the frame. A modifier holds for the next key. */
export type Order =
  | { readonly is: "focus" }
  | { readonly is: "type"; readonly text: string }
  | { readonly is: "hold"; readonly held: readonly Modifier[] };

/** From the frame to the page. */
export type Report = "leave" | "released";

export function report(message: Report): void {
  parent.postMessage(message, location.origin);
}

export function onOrders(obey: (order: Order) => void): void {
  addEventListener("message", ({ origin, source, data }) => {
    if (origin === location.origin && source === parent) obey(data as Order);
  });
  // The guest gets all other keys. Windows keeps Ctrl+Shift+Esc for itself, so Ctrl+] works, too.
  const leave = (event: KeyboardEvent): void => {
    if (!event.ctrlKey || !(event.key === "]" || (event.key === "Escape" && event.shiftKey))) return;
    event.preventDefault();
    event.stopPropagation();
    report("leave");
  };
  addEventListener("keydown", leave, true);
}

export const parameter = (name: string): string => new URLSearchParams(location.search).get(name) ?? "";

export const guestElement = (): HTMLElement => document.getElementById("guest") ?? document.body;

export function showStatus(text: string): void {
  document.getElementById("status")?.replaceChildren(text);
}

export const fromBase64 = (text: string): Uint8Array<ArrayBuffer> =>
  Uint8Array.from(atob(text), (byte) => byte.charCodeAt(0));
export const toBase64 = (bytes: readonly number[]): string => btoa(String.fromCharCode(...bytes));

const pieceBytes = 2_048;

/** Sends input in order, a piece at a time. `send` returns how many bytes were taken, or null to drop the rest. */
export function inputQueue(send: (piece: readonly number[]) => Promise<number | null>): (bytes: Uint8Array) => void {
  let waiting: number[] = [];
  let isSending = false;
  const drain = async (): Promise<void> => {
    isSending = true;
    while (waiting.length > 0) {
      const taken = await send(waiting.slice(0, pieceBytes));
      waiting = taken === null ? [] : waiting.slice(taken);
    }
    isSending = false;
  };
  return (bytes) => {
    for (const byte of bytes) waiting.push(byte);
    if (!isSending) void drain();
  };
}
