/** `--os`: the settings with which an operating system installs without further drivers. */

import { Flags } from "@oclif/core";

import type { SettingFlags } from "./setting-flags.ts";

const presets = {
  windows: { firmware: "secure", tpm: true, "disk-bus": "sata", "nic-model": "e1000e", hyperv: true, clock: "local" },
} as const satisfies Readonly<Record<string, Partial<SettingFlags>>>;

const wordsOf = (preset: object): string =>
  Object.entries(preset)
    .map(([flag, value]) => (value === true ? `--${flag}` : `--${flag} ${String(value)}`))
    .join(" ");

export const osFlag = Flags.option({ options: ["windows"] as const })({
  description: `Short for ${wordsOf(presets.windows)}. Flags that you give have precedence.`,
});

export function withPreset<Given extends SettingFlags>(flags: Given, os: keyof typeof presets | undefined): Given {
  const missing = Object.entries(os === undefined ? {} : presets[os]).filter(([flag]) => !Reflect.get(flags, flag));
  return { ...flags, ...Object.fromEntries(missing) };
}
