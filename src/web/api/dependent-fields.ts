/** Fields that a daemon ignores without another field. A request that was written by hand easily lacks that one. */

interface Dependency {
  readonly needs: string;
  readonly advice: string;
}

const policy = { needs: "restart", advice: 'Add the policy, such as "restart": "always".' };

/** By message and field. */
export const dependentFields: Readonly<Record<string, Dependency>> = {
  "VmSetRequest.values": {
    needs: "settings",
    advice: 'Name the settings that get their values, such as "settings": ["memory"].',
  },
  "VmSetRequest.restartLimit": policy,
  "VmSetRequest.restartBackoffMs": policy,
  "VmSetRequest.disk": { needs: "diskMib", advice: 'Add the new size of this disk, such as "diskMib": 2048.' },
  "ProjectResource.limit": { needs: "isLimited", advice: 'Add "isLimited": true. Without it, there is no limit.' },
};

/** Zero, false, the empty text and the empty list mean the same as an absent field. */
export function isGiven(value: unknown): boolean {
  return Array.isArray(value) ? value.length > 0 : Boolean(value);
}
