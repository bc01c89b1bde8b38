/** Finds the runs under the paths that a user names: one for each cluster, wherever its files are. */

import { dirname, resolve } from "node:path";
import { UserError } from "../../base/errors.ts";
import { clustersOf } from "./node-clusters.ts";
import { type LinkedNode, linkedNodes } from "./node-links.ts";
import { findFiles, type TraceRun } from "./trace-files.ts";

const mostListed = 5;

/** Each trace file under `paths` is in exactly one of the runs. */
export function runsByCluster(paths: readonly string[]): readonly TraceRun[] {
  const { runs, unread } = findFiles(paths);
  const allFiles = runs.flatMap(({ files }) => files);
  const [first, ...others] = runs.flatMap((run) => (run.isMarked === true ? [run] : divide(run, paths, allFiles)));
  if (first !== undefined) return [withWarnings(first, unread.map(unreadText)), ...others];
  // No trace was found. Return the unrecognised files, so that reading them gives an error with advice.
  return unread.length === 0 ? [] : [{ root: paths.join(" "), files: unread }];
}

/** Returns the run under `paths`, for work that needs exactly one. `rule` says so in the error. */
export function onlyRun(paths: readonly string[], rule: string): TraceRun | undefined {
  const runs = runsByCluster(paths);
  if (runs.length < 2) return runs[0];
  const roots = runs.map(({ root }) => root);
  const listed = roots.length > mostListed ? [...roots.slice(0, mostListed), "…"] : roots;
  throw new UserError("INVALID_ARGUMENT", `${rule}, and these are several runs: ${listed.join(", ")}`, {
    next: "Name the traces of one run.",
  });
}

export function runToExport(paths: readonly string[]): TraceRun {
  const run = onlyRun(paths, "an export is of one run of one cluster");
  if (run !== undefined) return run;
  throw new UserError("INVALID_ARGUMENT", `there is no trace at ${paths.join(" ")}`, {
    next: "Name the traces of one run of one cluster.",
  });
}

/** A run with the directories and files that contain its traces, and those of no other cluster. */
interface PlacedRun {
  run: TraceRun;
  readonly places: readonly string[];
}

function divide(whole: TraceRun, paths: readonly string[], allFiles: readonly string[]): readonly TraceRun[] {
  const { nodes, unreadable } = linkedNodes(whole.files);
  const { clusters, outsiders } = clustersOf(nodes);
  const [only, another] = clusters;
  if (only === undefined) return [whole];
  if (another === undefined)
    return [withWarnings({ ...whole, ...(only.fault && { fault: only.fault }) }, outsiders.map(outsiderText))];

  const loose = new Set([...unreadable, ...outsiders.flatMap(filesOf)]);
  const placed = clusters.map(({ nodes: members, fault }): PlacedRun => {
    const files = new Set(members.flatMap(filesOf));
    const foreign = allFiles.filter((file) => !files.has(file) && !loose.has(file));
    const locations = locationsOf([...files], foreign, paths);
    return { run: { root: locations.join(" "), files: [...files], ...(fault && { fault }) }, places: locations };
  });
  const alone = [
    ...outsiders.filter((node) => !addByLocation(placed, filesOf(node), [outsiderText(node)])).map(runOfOutsider),
    ...unreadable.filter((file) => !addByLocation(placed, [file], [])).map((file) => ({ root: file, files: [file] })),
  ];
  return [...placed.map(({ run }) => run), ...alone];
}

function filesOf({ files }: LinkedNode): readonly string[] {
  return files.map(({ path }) => path);
}

/**
 * Returns, for each file, the highest directory within `paths` that contains this file and no `foreign` one. If there
 * is none, returns the file itself.
 */
function locationsOf(
  files: readonly string[],
  foreign: readonly string[],
  paths: readonly string[],
): readonly string[] {
  const named = new Set(paths.map((path) => resolve(path)));
  const shared = new Set([...new Set(foreign.map((file) => resolve(dirname(file))))].flatMap(withParents));
  const locationOf = (path: string): string =>
    named.has(resolve(path)) || shared.has(resolve(dirname(path))) ? path : locationOf(dirname(path));
  return [...new Set(files.map(locationOf))];
}

function withParents(path: string): readonly string[] {
  return dirname(path) === path ? [path] : [path, ...withParents(dirname(path))];
}

/** Adds files of no cluster to the run in whose directory they lie. Returns false if there is none. */
function addByLocation(runs: readonly PlacedRun[], files: readonly string[], warnings: readonly string[]): boolean {
  const found = runs.find(({ places }) =>
    files.every((file) => places.some((location) => withParents(resolve(file)).includes(resolve(location)))),
  );
  if (found === undefined) return false;
  found.run = withWarnings({ ...found.run, files: [...found.run.files, ...files] }, warnings);
  return true;
}

function runOfOutsider(node: LinkedNode): TraceRun {
  const files = filesOf(node);
  const fault = {
    file: files[0] ?? "",
    line: 0,
    what: "this file belongs to no run: its node has joined no cluster, and no other trace names it",
    next: "Move the files of this node into the directory of its run, or name only the runs.",
  };
  return { root: files.join(" "), files, fault };
}

function outsiderText(node: LinkedNode): string {
  return `${filesOf(node)[0]} belongs to no cluster: its trace does not show that ${node.name} has joined one`;
}

function unreadText(path: string): string {
  return `${path} was not read: if it contains traces, unpack it, or give it a name that ends in .jsonl`;
}

function withWarnings(run: TraceRun, warnings: readonly string[]): TraceRun {
  return warnings.length === 0 ? run : { ...run, warnings: [...(run.warnings ?? []), ...warnings] };
}
