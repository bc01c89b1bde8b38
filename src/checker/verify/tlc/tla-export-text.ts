/** Texts of the files of an exported trace. */

import { UserError } from "../../../base/errors.ts";
import { largestInteger } from "./small-numbers.ts";

/**
 * Number of trace lines in one definition, so that a parser need not process a sequence of a million records at once.
 */
export const chunkSize = 500;

/** Returns a trace line as a TLA+ record. Objects become records, and arrays become sequences. */
export function recordText(json: unknown, field = "a field"): string {
  if (typeof json === "string") return stringText(json);
  if (typeof json === "boolean") return json ? "TRUE" : "FALSE";
  if (typeof json === "number") {
    if (!Number.isInteger(json) || Math.abs(json) > largestInteger)
      throw new UserError("INVALID_ARGUMENT", `${json} in ${field} is more than an integer of TLC can hold`, {
        next: "Export a shorter trace, or check this one with `blixard verify --interpret`.",
      });
    return String(json);
  }
  if (Array.isArray(json)) return `<<${json.map((item) => recordText(item, field)).join(", ")}>>`;
  const fields = Object.entries(json as object).map(([name, value]) => `${name} |-> ${recordText(value, name)}`);
  return `[${fields.join(", ")}]`;
}

/**
 * Returns text as a TLA+ string. TLA+ has few escapes, and its parser accepts only ASCII, so other characters are
 * written as `\uXXXX`.
 */
function stringText(text: string): string {
  const inside = text
    .replace(/["\\]/g, "\\$&")
    .replace(/[^ -~]/g, (character) => `\\\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`);
  return `"${inside}"`;
}

/** A line in a comment box. */
const boxed = (text: string): string => `(* ${text.padEnd(72)}*)`;
const edge = `(${"*".repeat(75)})`;

const titleLine = (module: string): string => `-- MODULE ${module} --`.padStart(44, "-").padEnd(77, "-");
const endLine = "=".repeat(77);

/**
 * The lines have a module of their own, which does not know the specification: TLC warns about each field of a record
 * that has the name of a variable.
 */
export function linesHead(module: string, group: string): string {
  return `${titleLine(`${module}Lines`)}
${edge}
${boxed(`A trace of group ${group}, as blixard wrote it: its lines in causal`)}
${boxed("order, headers left out.")}
${edge}
EXTENDS Integers, Sequences
`;
}

export function chunkHead(chunk: number, first: number): string {
  return `\n(* From line ${first} on. *)\nLines${chunk} == <<\n`;
}

export const chunkTail = "\n>>\n";

export function linesFooter(chunks: number): string {
  const all = Array.from({ length: chunks }, (_, at) => `Lines${at + 1}`).join(" \\o ");
  return `\nLines == ${all}\n${endLine}\n`;
}

/** No node writes this line. It follows the last known line of a node whose further lines are missing. */
export const endEvent = "EndOfKnownLines";

/**
 * For each node whose last lines are missing: the number of lines after which its messages are accepted without a line
 * that sent them.
 */
export type LostAfter = ReadonlyMap<string, number>;

function lostText(lost: LostAfter): string {
  if (lost.size === 0) return "";
  return `
(* Their last lines are missing.  Each is believed after so many lines.    *)
LostAfter == ${[...lost].map(([node, lines]) => `(${stringText(node)} :> ${lines})`).join(" @@ ")}
LostNodes == DOMAIN LostAfter
IsBelievedSoFar(j) == role[j] = Unknown \\/ (j \\in LostNodes /\\ line >= LostAfter[j])
`;
}

/** Returns the module that TLC checks. `cut` contains the nodes that have removed their first lines. */
export function rootText(module: string, cut: readonly string[], lost: LostAfter): string {
  const step = "Step(Lines[line + 1])";
  return `${titleLine(`${module}File`)}
${edge}
${boxed(`Each line in ${module}Lines must be a step that Step in`)}
${boxed(`${module} allows; README.md says how to check that.`)}
${edge}
EXTENDS ${module}, ${module}Lines, Naturals, Sequences, TLC

VARIABLE line  \\* how many lines are behind
${cut.length === 0 ? "" : `\nCutNodes == ${setText(cut)}  \\* they have removed their first lines\n`}${lostText(lost)}
-----------------------------------------------------------------------------
FileInit == Init /\\ line = 0

FileNext ==
    /\\ line < Len(Lines)
    /\\ ${lost.size === 0 ? step : `IF Lines[line + 1].event = "${endEvent}" THEN UNCHANGED vars ELSE ${step}`}
    /\\ line' = line + 1

(* Afterwards: some behaviour of the specification consumed every line.    *)
AllLinesAreSteps ==
    LET reached == TLCGet("stats").diameter - 1
    IN  IF reached = Len(Lines) THEN TRUE
        ELSE Print(<<"No step:", Lines[reached + 1]>>, FALSE)

(* For versions of TLC without POSTCONDITION: as an invariant it is        *)
(* violated exactly when every line was consumed.                          *)
LinesRemain == line < Len(Lines)
${endLine}
`;
}

function setText(ids: readonly string[]): string {
  return `{${ids.map(stringText).join(", ")}}`;
}

/** Returns the configuration of the specification, adapted to the module with the trace lines. */
export function configurationText(
  configuration: string,
  servers: readonly string[],
  cut: readonly string[],
  lost: LostAfter,
): string {
  const lostNodes = lost.size === 0 ? "" : "CONSTANT Lost <- LostNodes\nCONSTANT IsBelieved <- IsBelievedSoFar\n";
  const invariants = configuration
    .replace(/^(?:INIT|NEXT|SPECIFICATION)\b.*\n/gm, "")
    .replace(/^\\\*.*\n/gm, "")
    .trimEnd();
  return `INIT FileInit
NEXT FileNext
CHECK_DEADLOCK FALSE
POSTCONDITION AllLinesAreSteps
${servers.length === 0 ? "" : `CONSTANT Server = ${setText(servers)}\n`}${cut.length === 0 ? "" : "CONSTANT Cut <- CutNodes\n"}${lostNodes}${invariants}
`;
}

const smallNumbersText = `
The integers of TLC have 32 bits, so the module has smaller clocks and indices than the trace. Long ranges of values that
no line has are shorter, and every comparison has the same result. \`trace.ndjson\` has the original numbers.
`;

interface ReadmeFacts {
  readonly lines: number;
  readonly hasSmallNumbers: boolean;
  /** A sentence for each node of which lines are missing or left out. */
  readonly gaps: readonly string[];
}

function gapsText(gaps: readonly string[]): string {
  if (gaps.length === 0) return "";
  return `\n**Even if TLC accepts these lines, the run is only partly checked:**\n\n${gaps.map((gap) => `- ${gap}\n`).join("")}`;
}

export function readmeText(module: string, group: string, { lines, hasSmallNumbers, gaps }: ReadmeFacts): string {
  return `# A trace of group ${group}: ${lines} lines
${gapsText(gaps)}
\`${module}Lines.tla\` holds the lines of all nodes in causal order, as records; \`trace.ndjson\` holds the same as JSON. Line
n must be a step of the specification beside it (\`Step\` in \`${module}.tla\`) from the state behind line n - 1, and the
invariants and properties that \`${module}File.cfg\` lists must hold in every state. To check that with TLC (1.8.0 or newer):

    java -XX:+UseParallelGC -cp tla2tools.jar tlc2.TLC -config ${module}File.cfg ${module}File.tla

The trace is accepted when TLC ends without an error, with ${lines + 1} distinct states on a path of that length (more only
where the trace leaves something open). A line that is not a step is printed by \`AllLinesAreSteps\`; \`-dumpTrace\` and a
smaller \`Lines\` show the state before it. Versions of TLC that do not know POSTCONDITION: take that line out of the
configuration and add \`INVARIANT LinesRemain\`; the trace is accepted when TLC reports that *this* invariant is violated.

The same without Java, by blixard: \`blixard model ${module}File.tla --config ${module}File.cfg\` for this directory, or
\`blixard verify\` for the traces that it came from.
${hasSmallNumbers ? smallNumbersText : ""}`;
}
