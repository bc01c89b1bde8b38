/** The answers of `backup files`. All names in them come from a guest. */

import type { Lacks, ListedVolume, Packed } from "../../../client/backup/files/backup-files.ts";
import type { FileEntry } from "../../../client/backup/files/file-entries.ts";
import { mountPointText } from "../../../client/backup/files/mount-points.ts";
import { counted } from "../../../base/counted.ts";
import { isoTime } from "../../../base/iso-time.ts";
import { printable } from "../../../client/values/printable.ts";
import { formatBytes } from "../../../client/values/size.ts";
import type { Answer } from "../../terminal/answer.ts";
import { type Column, renderTable } from "../table.ts";

const volumeColumns: readonly Column<ListedVolume>[] = [
  { heading: "VOLUME", cell: ({ name }) => name },
  { heading: "TYPE", cell: ({ type }) => type || null },
  { heading: "LABEL", cell: ({ label }) => label || null },
  { heading: "SIZE", cell: ({ bytes }) => formatBytes(bytes), right: true },
  { heading: "STATE", cell: ({ problem }) => (problem === null ? "readable" : `not opened: ${problem}`) },
];

const entryColumns: readonly Column<FileEntry>[] = [
  { heading: "TYPE", cell: ({ type }) => type },
  { heading: "MODE", cell: ({ mode }) => mode },
  { heading: "OWNER", cell: ({ uid, gid }) => `${uid}:${gid}` },
  { heading: "SIZE", cell: ({ type, bytes }) => (type === "file" ? formatBytes(bytes) : null), right: true },
  { heading: "MODIFIED", cell: ({ modifiedMs }) => isoTime(modifiedMs).replace(".000", "") },
  { heading: "NAME", cell: ({ name }) => printable(name) },
];

export function volumeList(file: string, volumes: readonly ListedVolume[]): Answer {
  const hasClosed = volumes.some(({ problem }) => problem !== null);
  return {
    json: { file, volumes },
    notes: [
      ...(volumes.length === 0 ? ["the backup has no disk: its VM had none, or had never started"] : []),
      ...(hasClosed ? ["for the files of a volume that is not opened, restore the VM with `blixard vm restore`"] : []),
    ],
    text: (paint) => (volumes.length === 0 ? null : renderTable(volumeColumns, volumes, paint)),
  };
}

const mostNamed = 20;

function lackNotes({ leftOut, mountPoints }: Lacks): readonly string[] {
  return [
    ...leftOut.slice(0, mostNamed).map(({ path, why }) => `warning: ${path} is left out, or incomplete: ${why}`),
    ...(leftOut.length > mostNamed ? [`warning: so are ${leftOut.length - mostNamed} more, which --json lists`] : []),
    ...mountPoints.map((point) => `warning: ${mountPointText(point)}`),
  ];
}

export function entryList(file: string, listed: Lacks & { readonly entries: readonly FileEntry[] }): Answer {
  const { entries, leftOut } = listed;
  return {
    json: { file, ...listed },
    notes: [...(entries.length + leftOut.length === 0 ? ["the directory is empty"] : []), ...lackNotes(listed)],
    text: (paint) => (entries.length === 0 ? null : renderTable(entryColumns, entries, paint)),
  };
}

export function filesPacked(file: string, to: string, bytes: number, { warning, ...counts }: Packed): Answer {
  const { packed, leftOut } = counts;
  return {
    json: { file, to, bytes, ...counts },
    notes: [
      ...(warning === "" ? [] : [`warning: ${warning}`]),
      ...lackNotes(counts),
      "the guest has chosen the names and modes in the archive; unpack it into an empty directory, and not as root",
    ],
    text: () =>
      `${formatBytes(bytes)} written to ${to}: ${counted(packed, "entry", "entries")} packed, ${leftOut.length} left out`,
  };
}
