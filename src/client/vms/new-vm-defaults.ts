/** The fields of a request that ask for the defaults of a new VM. Former programs do not send them. */
export const newVmDefaults = { bindsDisk: true, choosesStopTimeout: true } as const;
