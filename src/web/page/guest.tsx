/** The console and the screen. Each is a document of its own, because its library needs a weaker policy for styles. */

import { useEffect, useRef, useState } from "preact/hooks";
import type { WorkloadPage } from "../page-data.ts";
import { useShell } from "./action.ts";
import { CloseButton, Dialog, Field } from "./dialog.tsx";
import type { Modifier, Order, Report } from "./guest-frame.ts";
import { ChangeButton, Heading } from "./parts.tsx";
import { serviceOf } from "./vm-dialogs.tsx";

export function Guest({ page: { row, group, mayHaveScreen } }: { page: WorkloadPage }) {
  const { frame } = useShell();
  const [shown, show] = useState<"console" | "screen">("console");
  const [pressed, setPressed] = useState<readonly Modifier[]>([]);
  const guest = useRef<HTMLIFrameElement>(null);
  const section = useRef<HTMLElement>(null);
  // Keep `mayType` true after a lost connection. A change would reload the frame, and lose its last output.
  const hasTyped = useRef(false);
  const mayType = (hasTyped.current ||= row.kind === "vm" && frame.refusals.type === "");
  const takesKeys = mayType && group === "running";
  useReports(guest, (report) => {
    if (report === "released") return setPressed([]);
    if (document.fullscreenElement !== null) void document.exitFullscreen();
    section.current?.querySelector<HTMLElement>(".push button")?.focus();
  });
  const order = (message: Order): void => {
    guest.current?.focus();
    guest.current?.contentWindow?.postMessage(message, location.origin);
  };
  const toggle = (key: Modifier): void => {
    const next = pressed.includes(key) ? pressed.filter((one) => one !== key) : [...pressed, key];
    setPressed(next);
    order({ is: "hold", held: next });
  };
  const title = row.kind === "vm" ? (shown === "console" ? "Console" : "Screen") : "Output";
  const other = shown === "console" ? "screen" : "console";
  const query = new URLSearchParams({ name: row.name, service: serviceOf(row), types: mayType ? "yes" : "no" });
  return (
    <section ref={section}>
      <Heading title={title}>
        {takesKeys && <InputButtons held={pressed} order={order} toggle={toggle} />}
        {mayHaveScreen && (
          <ChangeButton class="small" needs="type" onClick={() => (show(other), setPressed([]))}>
            Show {other}
          </ChangeButton>
        )}
        <button class="small" onClick={() => guest.current?.requestFullscreen().then(() => order({ is: "focus" }))}>
          Full screen
        </button>
      </Heading>
      <iframe
        ref={guest}
        key={shown}
        class={`console ${shown}`}
        title={`${title} of ${row.name}`}
        tabIndex={-1}
        src={`/files/${shown}.html?${query}`}
      />
      {takesKeys && <p class="quiet note spare">The guest gets all keys. Ctrl+Shift+Esc or Ctrl+] leaves it.</p>}
    </section>
  );
}

function useReports(frame: { readonly current: HTMLIFrameElement | null }, hear: (report: Report) => void): void {
  useEffect(() => {
    const listen = ({ source, data }: MessageEvent<Report>): void => {
      if (source === frame.current?.contentWindow) hear(data);
    };
    addEventListener("message", listen);
    return () => removeEventListener("message", listen);
  }, []);
}

interface InputProps {
  readonly held: readonly Modifier[];
  readonly order: (message: Order) => void;
  readonly toggle: (key: Modifier) => void;
}

function InputButtons({ held, order, toggle }: InputProps) {
  const { open } = useShell();
  return (
    <>
      <ChangeButton class="small" needs="type" onClick={() => order({ is: "focus" })}>
        Type
      </ChangeButton>
      {(["Ctrl", "Alt"] as const).map((key) => (
        <button class="small" aria-pressed={held.includes(key)} onClick={() => toggle(key)}>
          {key}
        </button>
      ))}
      <button class="small" onClick={() => open(<PasteDialog onType={(text) => order({ is: "type", text })} />)}>
        Paste…
      </button>
    </>
  );
}

function PasteDialog({ onType }: { onType: (text: string) => void }) {
  const { open } = useShell();
  const [text, setText] = useState("");
  return (
    <Dialog title="Paste as typing" onSubmit={() => (open(null), setTimeout(() => onType(text)))}>
      <Field label="Text" isLong value={text} onInput={setText} />
      <div class="bar">
        <CloseButton />
        <button class="main">Type it</button>
      </div>
    </Dialog>
  );
}
