import { readBuildInfo } from "../../system/build-info.ts";

/** Version and commit of this program. */
export const build = readBuildInfo();
