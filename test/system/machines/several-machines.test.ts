/** A cluster of machines with the Debian package. `test/slow/long-partition.test.ts` cuts a machine off for minutes. */

import { testSeveralMachines } from "../support/several-machines.ts";

testSeveralMachines({ isLong: false });
