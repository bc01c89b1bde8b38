/** During a rolling upgrade, a daemon of release 0.6.0 gives a new VM its defaults only with these fields. */
export const newVmDefaults = { bindsDisk: true, choosesStopTimeout: true } as const;
