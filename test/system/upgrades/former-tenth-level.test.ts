/** The present program takes over from 0.7.0. */

import { formerBuild, level10Commit } from "../../upgrade/former-build.ts";
import { testTakeover } from "./release-takeover.ts";

testTakeover("0.7.0", await formerBuild(level10Commit));
