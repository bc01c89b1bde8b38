/** Shows what `vm import` makes of the description of another program. */

import type { Nic } from "../../core/state-machine/model/records.ts";
import type { Answer } from "../terminal/answer.ts";
import { formatMebibytes } from "../../client/values/size.ts";
import type { Mapped } from "../../client/importers/foreign-spec.ts";
import type { Omitted } from "../../client/importers/foreign-vm.ts";
import { renderFields, renderTable } from "./table.ts";

/** The answer of a dry run. */
export function foreignPlan({ spec, omitted }: Mapped): Answer {
  const { disks = [{ name: "root", diskMib: spec.diskMib }], nics = [{}], boot, labels = [], restart } = spec;
  return {
    json: { vm: spec, omitted },
    text: (paint) =>
      [
        renderFields(
          [
            ["name", spec.name],
            ["description", spec.description ?? null],
            ["cpus", spec.cpus],
            ["memory", formatMebibytes(spec.memoryMib)],
            ["firmware", spec.firmware === "secure" ? "UEFI, Secure Boot" : (boot?.firmware.toUpperCase() ?? null)],
            ["tpm", spec.tpm === true ? "2.0" : null],
            ["disk bus", spec.diskBus ?? null],
            ["nic model", spec.nicModel ?? null],
            ["disks", disks.map(({ name, diskMib }) => `${name} ${formatMebibytes(diskMib)}`).join(", ")],
            ["networks", nics.map(nicText).join("; ")],
            ["labels", labels.join(", ") || null],
            ["restart", restart?.when ?? null],
            ["protected", spec.protect === true ? "yes" : null],
            ["start order", spec.startOrder === undefined ? null : String(spec.startOrder)],
          ],
          paint,
        ),
        ...(omitted.length === 0 ? [] : ["", paint("quiet", "not carried over")]),
        ...(omitted.length === 0 ? [] : [renderTable(columns, omitted, paint)]),
      ].join("\n"),
  };
}

const columns = [
  { heading: "LINE", cell: ({ line }: Omitted) => line || null, right: true },
  { heading: "SETTING", cell: ({ what }: Omitted) => what },
  { heading: "REASON", cell: ({ why }: Omitted) => why },
];

/** One line for each setting that is not carried over. */
export function foreignNotes({ omitted }: Mapped): readonly string[] {
  return omitted.map(({ line, what, why }) => `not carried over: ${line === 0 ? "" : `line ${line}: `}${what}: ${why}`);
}

function nicText({ bridge, vlan, mac }: Nic): string {
  return [bridge ?? "user", vlan && `VLAN ${vlan}`, mac].filter(Boolean).join(", ");
}
