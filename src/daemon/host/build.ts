import { readBuildInfo } from "../../base/os/build-info.ts";

/** Version and commit of this program. */
export const build = readBuildInfo();
