/** The test of several machines, in which one is cut off for minutes. The check must not take that for a violation. */

import { testSeveralMachines } from "../system/support/several-machines.ts";

testSeveralMachines({ isLong: true });
