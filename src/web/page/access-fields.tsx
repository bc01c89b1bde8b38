/** The fields for the published ports and the firewall of a VM. Their values are the words of the flags. */

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Field, Option } from "./dialog.tsx";

/** Stands for an empty field in the words, and so in the command that the dialog shows. */
export const missing = "NUMBER";

interface ListProps {
  readonly value: string;
  readonly onInput: (value: string) => void;
}

const wordsIn = (value: string): readonly string[] => value.split(" ").filter(Boolean);
/** A space would begin another item. */
const compact = (text: string): string => text.replaceAll(/\s/g, "");

interface RowsProps<Row> {
  /** Such as `rule`. */
  readonly noun: string;
  readonly rows: readonly Row[];
  readonly empty: Row;
  readonly fewest: number;
  readonly onChange: (rows: readonly Row[]) => void;
  readonly children: (row: Row, change: (part: Partial<Row>) => void) => ComponentChildren;
}

function ItemRows<Row>({ noun, rows, empty, fewest, onChange, children }: RowsProps<Row>) {
  return (
    <div class="items">
      {rows.map((row, at) => (
        <div class="item" role="group" aria-label={`${noun} ${at + 1}`}>
          {children(row, (part) => onChange(rows.with(at, { ...row, ...part })))}
          <button
            type="button"
            class="small"
            aria-label={`Remove ${noun} ${at + 1}`}
            disabled={rows.length <= fewest}
            onClick={() => onChange(rows.toSpliced(at, 1))}
          >
            Remove
          </button>
        </div>
      ))}
      <button type="button" class="small" onClick={() => onChange([...rows, empty])}>
        Add a {noun}
      </button>
    </div>
  );
}

type Port = Readonly<Record<"protocol" | "address" | "port" | "guestPort", string>>;

const newPort: Port = { protocol: "tcp", address: "127.0.0.1", port: "", guestPort: "" };
const protocols = [
  { value: "tcp", label: "TCP" },
  { value: "udp", label: "UDP" },
];

function portOf(word: string): Port {
  const [address = "", port = "", guestPort = ""] = word.split(":").slice(-3);
  return { protocol: word.startsWith("udp:") ? "udp" : "tcp", address, port, guestPort };
}

function portWord({ protocol, address, port, guestPort }: Port): string {
  const parts = [compact(address) || newPort.address, compact(port) || missing, compact(guestPort) || missing];
  return `${protocol === "udp" ? "udp:" : ""}${parts.join(":")}`;
}

export function PortFields({ value, onInput }: ListProps) {
  const [ports, setPorts] = useState<readonly Port[]>(() => wordsIn(value).map(portOf));
  const onChange = (rows: readonly Port[]): void => (setPorts(rows), onInput(rows.map(portWord).join(" ")));
  return (
    <fieldset class="long">
      <legend>Published ports</legend>
      <ItemRows noun="port" rows={ports} empty={newPort} fewest={0} onChange={onChange}>
        {(row, change) => (
          <>
            <Field
              label="Protocol"
              options={protocols}
              value={row.protocol}
              onInput={(protocol) => change({ protocol })}
            />
            <Field label="On address" value={row.address} onInput={(address) => change({ address })} />
            <Field label="Worker port" value={row.port} onInput={(port) => change({ port })} />
            <Field label="Guest port" value={row.guestPort} onInput={(guestPort) => change({ guestPort })} />
          </>
        )}
      </ItemRows>
      {ports.length > 0 && (
        <p class="quiet">With 127.0.0.1, only the worker reaches a port. 0.0.0.0 opens it to others.</p>
      )}
    </fieldset>
  );
}

type Rule = Readonly<Record<"traffic" | "number" | "from", string>>;
type Mode = "all" | "none" | "rules";

const newRule: Rule = { traffic: "tcp", number: "", from: "" };
const traffics = [...protocols, { value: "ping", label: "ping" }, { value: "proto", label: "IP protocol" }];
const modes: Readonly<Record<Mode, readonly [string, string]>> = {
  all: ["Open", "All inbound traffic reaches the guest."],
  none: ["Closed", "No inbound connection reaches it. Its own connections work."],
  rules: ["Only these rules", "Everything else is closed."],
};

function ruleOf(word: string): Rule {
  const [what = "", from = ""] = word.split(",from=");
  const [traffic = "", number = ""] = what.split(":");
  return { traffic, number, from };
}

function ruleWord({ traffic, number, from }: Rule): string {
  const what = traffic === "ping" ? traffic : `${traffic}:${compact(number) || missing}`;
  return compact(from) === "" ? what : `${what},from=${compact(from)}`;
}

const modeOf = (value: string): Mode => (value === "" || value === "all" ? "all" : value === "none" ? "none" : "rules");

/** The list keeps its last rule, so that only the choice "Open" opens the VM. `initial` is what the VM has. */
export function FirewallFields({ value, initial, onInput }: ListProps & { readonly initial: string }) {
  const mode = modeOf(value);
  const [rules, setRules] = useState<readonly Rule[]>(() =>
    mode === "rules" ? wordsIn(value).map(ruleOf) : [newRule],
  );
  const onChange = (rows: readonly Rule[]): void => (setRules(rows), onInput(rows.map(ruleWord).join(" ")));
  const choose = (chosen: Mode): void =>
    chosen === "rules" ? onChange(rules) : onInput(chosen === modeOf(initial) ? initial : chosen);
  return (
    <fieldset class="long">
      <legend>Firewall</legend>
      {(Object.keys(modes) as Mode[]).map((one) => (
        <Option key={one} group="allow" isChosen={one === mode} onChoose={() => choose(one)}>
          {modes[one][0]} <span class="why">{modes[one][1]}</span>
        </Option>
      ))}
      {mode === "rules" && (
        <ItemRows noun="rule" rows={rules} empty={newRule} fewest={1} onChange={onChange}>
          {(row, change) => (
            <>
              <Field label="Allow" options={traffics} value={row.traffic} onInput={(traffic) => change({ traffic })} />
              {row.traffic === "ping" ? (
                <span />
              ) : (
                <Field
                  label={row.traffic === "proto" ? "Number" : "Port or range"}
                  value={row.number}
                  onInput={(number) => change({ number })}
                />
              )}
              <Field
                label="From"
                placeholder="anywhere, or 10.0.0.0/24"
                value={row.from}
                onInput={(from) => change({ from })}
              />
            </>
          )}
        </ItemRows>
      )}
    </fieldset>
  );
}
