/** Runs `verify --history`. */

import { writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { notify, writeLine } from "../terminal/output.ts";
import { printable } from "../../client/values/printable.ts";
import { detailOf } from "../../client/session/user-error.ts";
import { UserError, exitStatus } from "../../base/errors.ts";
import { checkObjects, type ObjectVerdict } from "../../checker/verify/objects/object-check.ts";
import { readObjectHistory } from "../../checker/verify/objects/object-history.ts";
import type { ModelName } from "../../checker/verify/objects/object-models.ts";
import { objectsJson, objectsText } from "../../checker/verify/objects/object-report.ts";
import { readEdn } from "../../checker/verify/objects/edn.ts";
import { objectsPage } from "../../checker/verify/report/objects-page.ts";
import { Interruption } from "./interruption.ts";
import { formatOf, type VerdictFormat } from "./trace-verification.ts";

export interface HistoryOptions {
  readonly history: string;
  readonly model?: ModelName | undefined;
  /** The first value of registers, as EDN. */
  readonly initial?: string | undefined;
  readonly html?: string | undefined;
  readonly timeout?: number | undefined;
  readonly format?: VerdictFormat | undefined;
  readonly json: boolean;
}

/** Prints the verdict on stdout. Resolves to the exit status. */
export async function runHistoryVerification(options: HistoryOptions): Promise<number> {
  const { history: path, model, initial, html, timeout } = options;
  const format = formatOf(options);
  if (format !== "text" && format !== "json")
    throw new UserError("INVALID_ARGUMENT", `the report about a history cannot have the format ${format}`, {
      next: "Choose text or json.",
    });
  const interruption = new Interruption(timeout);
  const [first = { value: null }] = readEdn(initial ?? "nil");
  const history = readObjectHistory(path, { name: model, initial: first.value });
  const verdict = await checkObjects(history, { signal: interruption.signal });
  interruption.end();
  if (html !== undefined) {
    writeFileSync(html, objectsPage(verdict, path));
    notify(`${resolve(html)} shows the operations in time`);
  }
  const error = errorOf(verdict, path, interruption);
  const detail = error === undefined ? {} : { error: detailOf(error) };
  if (format === "json") await writeLine(JSON.stringify({ ...JSON.parse(objectsJson(verdict)), ...detail }, null, 2));
  else await writeLine(objectsText(verdict).split("\n").map(printable).join("\n"));
  if (error === undefined) return exitStatus.ok;
  if (verdict.kind !== "stopped") return exitStatus.verificationFailed;
  notify(error.message);
  return interruption.exit;
}

function errorOf({ kind }: ObjectVerdict, path: string, interruption: Interruption): UserError | undefined {
  switch (kind) {
    case "linearizable":
      return undefined;
    case "violated":
      return new UserError("INVARIANT_VIOLATED", `${path}: the history is not linearizable`);
    case "undecided":
      return new UserError("UNDECIDED", `${path}: there are too many possible orders`);
    case "stopped":
      return interruption.error("no verdict on the whole history");
  }
}
