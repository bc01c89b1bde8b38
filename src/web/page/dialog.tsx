/** The frame of all dialogs, and their fields. */

import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Choice, Frame, Notice } from "../page-data.ts";
import { useAction, useShell } from "./action.ts";
import { ActionOutcome, Command, Prose } from "./parts.tsx";

export function Dialog({
  title,
  onSubmit,
  onCancel,
  showsSecret = false,
  children,
}: {
  title: string;
  onSubmit?: () => void;
  /** Is called after Esc has closed it. */
  onCancel?: () => void;
  /** The secret is shown only once, so only a button closes the dialog. */
  showsSecret?: boolean;
  children: ComponentChildren;
}) {
  const { open } = useShell();
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const element = dialog.current;
    const opener = document.activeElement;
    element?.showModal();
    return () => {
      element?.close();
      if (opener instanceof HTMLElement) opener.focus();
    };
  }, []);
  // Browsers let a page refuse only the first Esc, so the dialog opens again after a second one.
  const reopen = (): void => void (dialog.current?.isConnected === true && dialog.current.showModal());
  const closing = showsSecret
    ? { onCancel: (event: Event) => event.preventDefault(), onClose: reopen }
    : { onCancel: () => (open(null), onCancel?.()) };
  return (
    <dialog ref={dialog} aria-labelledby="dialog-title" {...closing}>
      <form onSubmit={(event) => (event.preventDefault(), onSubmit?.())}>
        <h2 id="dialog-title">{title}</h2>
        {children}
      </form>
    </dialog>
  );
}

export function CloseButton({ label = "Cancel" }: { label?: string }) {
  const { open } = useShell();
  return (
    <button type="button" class="push" onClick={() => open(null)}>
      {label}
    </button>
  );
}

interface CallProps<T> {
  readonly title: string;
  readonly button: string;
  readonly call: string;
  readonly fields: object;
  readonly command: readonly string[];
  readonly isReady?: boolean;
  readonly needs?: keyof Frame["refusals"];
  /** The name that the user must type first. */
  readonly confirm?: string;
  /** The action may lose data, although the dialog asks for no typed confirmation. */
  readonly isDangerous?: boolean;
  /** Notes that stay visible with the button when a long dialog scrolls. */
  readonly notes?: ComponentChildren;
  readonly onDone?: (answer: T) => void;
  /** True if `onDone` shows the warnings of this answer itself. */
  readonly showsNotice?: (answer: T) => boolean;
  readonly children?: ComponentChildren;
}

export function Warnings({ warnings = [] }: Notice) {
  return warnings.map((text) => (
    <p key={text} class="state wait unread">
      <Prose text={text} />
    </p>
  ));
}

function NoticeDialog({ title, notice, onRead }: { title: string; notice: Notice; onRead: () => void }) {
  const { open } = useShell();
  return (
    <Dialog title={notice.title ?? `Done: ${title}`} onSubmit={() => (open(null), onRead())} onCancel={onRead}>
      {notice.notes?.map((text) => (
        <p key={text}>{text}</p>
      ))}
      <Warnings {...notice} />
      <div class="bar">
        <button class="main push">Close</button>
      </div>
    </Dialog>
  );
}

/**
 * A dialog that makes one call. It shows the command that does the same, and stays open after a refusal. If the answer
 * is a `Notice`, a second dialog shows it before `onDone`.
 */
export function CallDialog<T extends object>(props: CallProps<T>) {
  const { title, button, command, confirm, needs = "change" } = props;
  const { open, frame } = useShell();
  const action = useAction();
  const [typed, setTyped] = useState("");
  const refusal = frame.refusals[needs];
  const isReady = (props.isReady ?? true) && (confirm ?? typed) === typed && refusal === "";
  const submit = async (): Promise<void> => {
    const answer = isReady ? await action.run<T>(props.call, { ...props.fields, confirm: typed }) : null;
    if (answer === null) return;
    const notice: Notice = answer;
    const hasNotice = notice.title !== undefined || (notice.warnings ?? []).length > 0;
    const onRead = (): void => props.onDone?.(answer);
    if (hasNotice && props.showsNotice?.(answer) !== true)
      return open(<NoticeDialog title={title} notice={notice} onRead={onRead} />);
    open(null);
    onRead();
  };
  return (
    <Dialog title={title} onSubmit={submit}>
      {props.children}
      {confirm !== undefined && (
        <Field
          label={`Type ${confirm} to confirm this in the cluster ${frame.cluster}`}
          value={typed}
          onInput={setTyped}
        />
      )}
      <footer>
        {props.notes}
        <Command words={command} />
        <ActionOutcome action={action} />
        {refusal && <p class="quiet">{refusal}</p>}
        <div class="bar">
          <CloseButton />
          <button
            class={confirm === undefined && !props.isDangerous ? "main" : "danger"}
            disabled={!isReady}
            aria-busy={action.isBusy}
          >
            {action.isBusy ? `${button}…` : button}
          </button>
        </div>
      </footer>
    </Dialog>
  );
}

export interface FieldProps {
  readonly label: string;
  readonly value: string;
  readonly onInput: (value: string) => void;
  readonly placeholder?: string | undefined;
  readonly options?: readonly (string | Choice)[] | undefined;
  readonly isLong?: boolean;
  readonly isSecret?: boolean;
  /** Shown below the field. */
  readonly hint?: string | undefined;
  /** Shown under the mouse. */
  readonly help?: string | undefined;
}

export function Field({ label, value, onInput, placeholder, options, isLong, isSecret, hint, help }: FieldProps) {
  const id = useId();
  const props = {
    value,
    "aria-label": label,
    "aria-describedby": hint ? id : undefined,
    onInput: ({ currentTarget }: { currentTarget: { value: string } }) => onInput(currentTarget.value),
  };
  const typed = { ...props, placeholder, spellcheck: false };
  const choices = options?.map((option) => (typeof option === "string" ? { value: option, label: option } : option));
  return (
    <label class={isLong ? "long" : ""} title={help?.replaceAll("`", "") || undefined}>
      {label}
      {choices !== undefined ? (
        <select {...props}>
          {choices.map((choice) => (
            <option key={choice.value} value={choice.value}>
              {choice.label}
            </option>
          ))}
        </select>
      ) : isLong ? (
        <textarea {...typed} rows={2} />
      ) : isSecret ? (
        <input {...typed} type="password" autocomplete="new-password" />
      ) : (
        <input {...typed} autocomplete="off" />
      )}
      {hint && <span id={id}>{hint}</span>}
    </label>
  );
}

const units = ["MiB", "GiB", "TiB"];
const unitIn = (text: string): string | undefined =>
  units.find((unit) => unit[0] === /\d\s*([mgt])i?b?\s*$/i.exec(text)?.[1]?.toUpperCase());

/** A size field that shows its unit. The value always includes the unit, which the user may also type. */
export function SizeField(props: Omit<FieldProps, "options"> & { readonly unit: "MiB" | "GiB" }) {
  const { label, value, onInput, placeholder, help } = props;
  const [{ text, unit }, setSize] = useState({
    text: value.replace(/\s*[MGT]iB$/, ""),
    unit: unitIn(value) ?? props.unit,
  });
  const change = (typed: string, chosen: string): void => {
    setSize({ text: typed, unit: chosen });
    onInput(/^[\d.]+$/.test(typed.trim()) ? typed.trim() + chosen : typed.replace(/(\d)\s+(?=\D)/, "$1").trim());
  };
  return (
    <div class="size">
      <Field
        label={label}
        placeholder={placeholder}
        help={help}
        value={text}
        onInput={(typed) => change(typed, unitIn(typed) ?? unit)}
      />
      <select
        aria-label={`Unit of ${label}`}
        value={unit}
        onInput={({ currentTarget }) => change(text.replace(/\s*[mgt]i?b?\s*$/i, ""), currentTarget.value)}
      >
        {units.map((one) => (
          <option key={one}>{one}</option>
        ))}
      </select>
    </div>
  );
}

interface CheckProps {
  readonly label: string;
  readonly isChecked: boolean;
  readonly onChange: (isChecked: boolean) => void;
  readonly hint?: string;
}

export function Check({ label, isChecked, onChange, hint }: CheckProps) {
  return (
    <label class="check">
      <input type="checkbox" aria-label={label} checked={isChecked} onChange={() => onChange(!isChecked)} />
      <span>
        {label}
        {hint && <span class="why">{hint}</span>}
      </span>
    </label>
  );
}

/** Returns the values of a form, and a function that gives the properties of one of its fields. */
export function useForm(first: Readonly<Record<string, string>>) {
  const [values, setValues] = useState(first);
  const field = (name: string): Pick<FieldProps, "value" | "onInput"> => ({
    value: values[name] ?? "",
    onInput: (value) => setValues((before) => ({ ...before, [name]: value })),
  });
  return [values, field] as const;
}

interface OptionProps {
  readonly group: string;
  readonly isChosen: boolean;
  readonly isDisabled?: boolean;
  readonly onChoose: () => void;
  readonly aside?: string;
  readonly children: ComponentChildren;
}

export function Option({ group, isChosen, isDisabled = false, onChoose, aside, children }: OptionProps) {
  return (
    <label class="option">
      <input type="radio" name={group} checked={isChosen} disabled={isDisabled} onChange={onChoose} />
      <span class={isDisabled ? "quiet" : ""}>{children}</span>
      <span class="quiet">
        <Prose text={aside ?? ""} />
      </span>
    </label>
  );
}
