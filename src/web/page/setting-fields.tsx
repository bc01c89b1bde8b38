/** The fields for the settings of a VM, as the server describes them, and the flags that they stand for. */

import { useState } from "preact/hooks";
import type { FormField, FormSection } from "../page-data.ts";
import { Check, Field, Option, SizeField } from "./dialog.tsx";
import { FirewallFields, missing, PortFields } from "./access-fields.tsx";

export type Values = Readonly<Record<string, string>>;

interface SectionsProps {
  readonly sections: readonly FormSection[];
  /** Those that differ from the initial ones. */
  readonly values: Values;
  readonly onInput: (flag: string, value: string) => void;
  /** The title of a section that the user will need. */
  readonly needed?: string;
}

export function SettingSections({ sections, values, onInput, needed }: SectionsProps) {
  const fieldsOf = ({ fields }: FormSection) => (
    <div class="fields settings">
      {fields.map((field) => (
        <Setting key={field.flag} field={field} onInput={onInput} value={values[field.flag] ?? field.initial} />
      ))}
    </div>
  );
  return (
    <>
      {sections.filter(({ title }) => title === "").map(fieldsOf)}
      <div class="sections">
        {sections
          .filter(({ title }) => title !== "")
          .map((section) => (
            <details key={section.title} open={section.title === needed || undefined}>
              <summary>{section.title}</summary>
              {fieldsOf(section)}
            </details>
          ))}
      </div>
    </>
  );
}

/** The option for a custom value. Its value is a space, which no real name contains. */
const other = { value: " ", label: "other…" };

function Setting({ field, value, ...props }: { field: FormField; value: string } & Pick<SectionsProps, "onInput">) {
  const { flag, label, is, placeholder, help, options, takesOther } = field;
  const [isOther, setOther] = useState(false);
  const onInput = (text: string): void => props.onInput(flag, text);
  const common = { label, value, placeholder, help, onInput };
  if (field.editor === "ports") return <PortFields value={value} onInput={onInput} />;
  if (field.editor === "firewall") return <FirewallFields value={value} initial={field.initial} onInput={onInput} />;
  if (is === "switch")
    return <Check label={label} isChecked={value !== ""} onChange={(on) => onInput(on ? "yes" : "")} />;
  if (is === "choice")
    return (
      <fieldset class="long">
        <legend>{label}</legend>
        {options?.map((option) => (
          <Option
            key={option.value}
            group={flag}
            isChosen={option.value === value}
            onChoose={() => onInput(option.value)}
          >
            {option.label}
            <span class="why">{option.hint}</span>
          </Option>
        ))}
      </fieldset>
    );
  if (is === "MiB" || is === "GiB") return <SizeField {...common} unit={is} />;
  if (options === undefined || isOther) return <Field {...common} isLong={is === "long"} isSecret={is === "secret"} />;
  const chosen = options.find((option) => option.value === value);
  return (
    <Field
      {...common}
      hint={chosen?.hint}
      options={[...options, ...(chosen ? [] : [value]), ...(takesOther ? [other] : [])]}
      onInput={(text) => (text === other.value ? setOther(true) : onInput(text))}
    />
  );
}

const fieldsIn = (sections: readonly FormSection[]): readonly FormField[] => sections.flatMap(({ fields }) => fields);

/** Returns the values that the user has changed. */
export function changedValues(sections: readonly FormSection[], values: Values, isNew: boolean): Values {
  const changed = fieldsIn(sections).filter(({ flag, initial, isKept }) => {
    const value = values[flag] ?? initial;
    return value !== initial && (value.trim() !== "" || !(isNew || isKept));
  });
  return Object.fromEntries(changed.map(({ flag }) => [flag, values[flag] ?? ""]));
}

/** False while a row of ports or rules lacks a field. */
export function isComplete(sections: readonly FormSection[], values: Values): boolean {
  return fieldsIn(sections).every(({ flag, editor }) => editor === undefined || !values[flag]?.includes(missing));
}

/** Blanks the passwords. A plan needs to know only that a password is given, and hashing it is slow. */
export function withoutPasswords(sections: readonly FormSection[], values: Values): Values {
  const secret = fieldsIn(sections).flatMap(({ flag, is }) => (is === "secret" ? [flag] : []));
  return Object.fromEntries(Object.entries(values).map(([flag, text]) => [flag, secret.includes(flag) ? "" : text]));
}

export function flagWords(sections: readonly FormSection[], values: Values): readonly string[] {
  return fieldsIn(sections).flatMap(({ flag, is, file }) => {
    const text = values[flag];
    if (text === undefined) return [];
    if (text.trim() === "") return ["--unset", flag];
    if (is === "switch") return [`--${flag}`];
    const words =
      file !== undefined ? [file] : is === "list" ? text.trim().split(/\s+/) : [is === "long" ? text : text.trim()];
    return words.flatMap((word) => (word.startsWith("-") ? [`--${flag}=${word}`] : [`--${flag}`, word]));
  });
}
