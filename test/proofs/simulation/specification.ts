import { fileURLToPath } from "node:url";

/** The directory of the specification against which every run is checked. */
export const specDirectory = fileURLToPath(new URL("../../../spec", import.meta.url));
