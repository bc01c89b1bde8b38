/** The community module CSV: lines of text with a delimiter between the fields, and without quoting. */

import { plain } from "./arithmetic.ts";
import { fn, sequence, test } from "./sequences.ts";
import { Fault } from "../values/fault.ts";
import type { Host } from "../values/host.ts";
import { recordOf } from "../values/mapping.ts";
import type { BuiltinModule } from "../module-loader.ts";
import { Sequence } from "../values/sequence.ts";
import type { Session } from "../session.ts";
import type { Value } from "../values/value-kinds.ts";
import { printShort, printValue } from "../values/value-print.ts";

function text(value: Value): string {
  if (typeof value === "string") return value;
  throw new Fault(`a string expected, but the value is ${printShort(value)}`);
}

/** Puts the values in place of `%1$s`, `%2$s` and so on. A plain `%s` takes the next value. */
function filled(template: string, values: Sequence): string {
  let next = 0;
  return template.replace(/%(?:%|(?:(\d+)\$)?s)/g, (specifier, number: string | undefined) => {
    if (specifier === "%%") return "%";
    const value = values.get(number === undefined ? ++next : Number(number));
    if (value === undefined) throw new Fault(`CSVWrite has no value for ${specifier} among ${printShort(values)}`);
    return printValue(value);
  });
}

function rows(lines: readonly string[], columns: readonly string[], delimiter: string, file: string): Value {
  const records = lines.map((line, index) => {
    const fields = line.split(delimiter);
    if (fields.length < columns.length)
      throw new Fault(`${file}:${index + 1}: ${columns.length} fields expected, but there are ${fields.length}`);
    return recordOf(Object.fromEntries(columns.map((name, at) => [name, fields[at]!])));
  });
  return Sequence.of(records);
}

export function csvModule({ readLines, appendLine }: Host, session: Session): BuiltinModule {
  const read = (file: Value): readonly string[] | undefined => {
    if (readLines === undefined) throw new Fault("CSV files cannot be read here");
    return readLines(text(file));
  };
  const write = (file: Value, lines: readonly string[]): true => {
    if (appendLine === undefined) throw new Fault("CSV files cannot be written here");
    session.touch();
    for (const line of lines) appendLine(text(file), line);
    return true;
  };
  return {
    extends: [],
    operators: [
      plain("CSVRead", 3, (columns: Value, delimiter: Value, file: Value) => {
        const lines = read(file);
        if (lines === undefined) throw new Fault(`there is no file ${text(file)}`);
        return rows(lines, sequence(columns).toArray().map(text), text(delimiter), text(file));
      }),
      plain("CSVRecords", 1, (file: Value) => {
        session.touch();
        return read(file)?.length ?? 0;
      }),
      plain("CSVWrite", 3, (template: Value, values: Value, file: Value) =>
        write(file, [filled(text(template), sequence(values))]),
      ),
      plain("CSVWriteRecord", 4, (record: Value, delimiter: Value, withNames: Value, file: Value) => {
        const names = fn(record).keys();
        const values = names.map((name) => printValue(fn(record).get(name)!));
        const lines = test(withNames) ? [names.map(text), values] : [values];
        return write(
          file,
          lines.map((fields) => fields.join(text(delimiter))),
        );
      }),
    ],
  };
}
