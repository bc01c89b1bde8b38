/** Compares the settings of a VM with those that a user wants (`apply`). */

import { nicsOf } from "../../nic.ts";
import { disksOf, rootDisk } from "../../volume-layout.ts";
import type { VmDisk } from "../model/vm-disks.ts";
import type { VmRecord, VmSpec } from "../model/records.ts";
import { copyOfSpec } from "./vm.ts";

export interface Difference {
  /** Name of the flag with which `vm create` takes it. */
  readonly setting: string;
  readonly is: unknown;
  readonly wanted: unknown;
  /** Whether `vm set` can change it. */
  readonly changeable: boolean;
}

/** Settings that can change only with the VM itself. */
const fixed: Readonly<Record<string, (spec: VmSpec) => unknown>> = {
  driver: ({ driver }) => driver,
  program: ({ run }) => run,
  volume: (spec) => furtherDisks(spec).map(({ name, diskMib }) => ({ name, diskMib })),
  share: ({ folders }) => folders,
  device: ({ devices }) => devices,
  cpu: ({ cpu }) => cpu,
  publish: ({ publish }) => publish,
  network: nicsOf,
  "boot-deadline": ({ bootDeadlineMs }) => bootDeadlineMs,
  health: ({ health }) => health,
  placement: ({ place }) => place,
  priority: ({ priority }) => priority,
  preempt: ({ preempt }) => preempt,
  "start-within": ({ startWithinMs }) => startWithinMs,
};

/**
 * Returns what differs. The first boot is over, so its settings are not compared. `imageDigest` is the content of the
 * image that the user demands, if any.
 */
export function differencesOf(vm: VmRecord, asked: VmSpec, imageDigest?: string): readonly Difference[] {
  const { spec } = vm;
  const wanted = copyOfSpec(asked);
  const size = vm.next ?? spec;
  const first = firstDisk(spec);
  const wantedMib = firstDisk(wanted)?.diskMib ?? 0;
  const isProgram = spec.run !== undefined;
  const changeable: readonly (readonly [string, unknown, unknown, boolean?])[] = [
    ["cpus", size.cpus, wanted.cpus],
    ["memory", size.memoryMib, wanted.memoryMib],
    ["disk", first?.diskMib ?? 0, wantedMib, first?.name === rootDisk && first.diskMib < wantedMib],
    ["label", spec.labels ?? [], wanted.labels ?? []],
    ["restart", restartOf(spec), restartOf(wanted)],
    ["image", imageOf(spec, imageDigest), imageOf(wanted, imageDigest), false],
  ];
  const others = Object.entries(fixed).map(([setting, read]) => [setting, read(spec), read(wanted), false] as const);
  return [...changeable, ...others].flatMap(([setting, is, want, canChange = true]) =>
    JSON.stringify(is) === JSON.stringify(want)
      ? []
      : [{ setting, is: is ?? null, wanted: want ?? null, changeable: canChange && !isProgram }],
  );
}

/** The disk with which the VM was created. */
function firstDisk(spec: VmSpec): VmDisk | undefined {
  return disksOf(spec).find(({ port }) => port === 0);
}

function furtherDisks(spec: VmSpec): readonly VmDisk[] {
  return disksOf(spec).filter(({ port, isDetached }) => port !== 0 && isDetached !== true);
}

function restartOf({ restart }: VmSpec): VmSpec["restart"] | null {
  return restart === undefined || restart.when === "never" ? null : restart;
}

function imageOf({ image, imageDigest }: VmSpec, demanded: string | undefined): string {
  return demanded === undefined ? image : `${image}@sha256:${imageDigest}`;
}
