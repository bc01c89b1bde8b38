/** The present program takes over from 0.6.0. */

import { formerBuild, level9Commit } from "../../upgrade/former-build.ts";
import { testTakeover } from "./release-takeover.ts";

testTakeover("0.6.0", await formerBuild(level9Commit));
