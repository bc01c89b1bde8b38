/** The frame of all dialogs, and their fields. */

import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Frame } from "../page-data.ts";
import { useAction, useShell } from "./action.ts";
import { ActionOutcome, Command } from "./parts.tsx";

export function Dialog({
  title,
  onSubmit,
  children,
}: {
  title: string;
  onSubmit?: () => void;
  children: ComponentChildren;
}) {
  const { open } = useShell();
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const [element, opener] = [dialog.current, document.activeElement];
    element?.showModal();
    return () => {
      element?.close();
      if (opener instanceof HTMLElement) opener.focus();
    };
  }, []);
  return (
    <dialog ref={dialog} aria-labelledby="dialog-title" onCancel={() => open(null)}>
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
  readonly onDone?: (answer: T) => void;
  readonly children?: ComponentChildren;
}

/** A dialog that makes one call. It shows the command that does the same, and stays open after a refusal. */
export function CallDialog<T>(props: CallProps<T>) {
  const { title, button, command, confirm, needs = "change" } = props;
  const { open, frame } = useShell();
  const action = useAction();
  const [typed, setTyped] = useState("");
  const refusal = frame.refusals[needs];
  const isReady = (props.isReady ?? true) && (confirm ?? typed) === typed && refusal === "";
  const submit = async (): Promise<void> => {
    const answer = isReady ? await action.run<T>(props.call, { ...props.fields, confirm: typed }) : null;
    if (answer === null) return;
    open(null);
    props.onDone?.(answer);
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
      <Command words={command} />
      <ActionOutcome action={action} />
      {refusal && <p class="quiet">{refusal}</p>}
      <div class="bar">
        <CloseButton />
        <button class={confirm === undefined ? "main" : "danger"} disabled={!isReady} aria-busy={action.isBusy}>
          {action.isBusy ? `${button}…` : button}
        </button>
      </div>
    </Dialog>
  );
}

export interface FieldProps {
  readonly label: string;
  readonly value: string;
  readonly onInput: (value: string) => void;
  readonly placeholder?: string;
  readonly options?: readonly string[];
  readonly isLong?: boolean;
}

export function Field({ label, value, onInput, placeholder, options, isLong }: FieldProps) {
  const props = {
    value,
    onInput: ({ currentTarget }: { currentTarget: { value: string } }) => onInput(currentTarget.value),
  };
  const input = isLong ? (
    <textarea {...props} rows={2} />
  ) : (
    <input {...props} placeholder={placeholder} spellcheck={false} autocomplete="off" />
  );
  return (
    <label>
      {label}
      {options === undefined ? (
        input
      ) : (
        <select {...props} aria-label={label}>
          {options.map((option) => (
            <option key={option}>{option}</option>
          ))}
        </select>
      )}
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
      <span class="quiet">{aside}</span>
    </label>
  );
}
