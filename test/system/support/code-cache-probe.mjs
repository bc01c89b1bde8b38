// Loaded into a daemon with --import. Prints for each script whether V8 has accepted its code cache.
import { syncBuiltinESMExports } from "node:module";
import vm from "node:vm";

vm.Script = class extends vm.Script {
  constructor(source, options) {
    super(source, options);
    const verdict = this.cachedDataRejected === false ? "accepted" : "not used";
    process.stderr.write(`${options?.filename}: code cache ${verdict}\n`);
  }
};
syncBuiltinESMExports();
