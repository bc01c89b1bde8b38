import { describeDriverContract } from "../../conformance/vm/driver-contract.ts";

// A runner reports only its exit code, which is 0 both for a guest that powers off by itself and for one that was asked
// to.
describeDriverContract("runner", { pauses: false, recordsExit: false });
