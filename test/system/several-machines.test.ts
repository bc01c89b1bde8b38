/** A cluster of machines with the Debian package. `test/slow/long-partition.test.ts` cuts a machine off for minutes. */
// @module-tag long

import { testSeveralMachines } from "./several-machines.ts";

testSeveralMachines({ isLong: false });
