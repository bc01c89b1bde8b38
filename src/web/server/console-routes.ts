/** The table of the routes of the HTTPS console. It answers nothing else, and a test tries each one without rights. */

import { apiRoutes } from "./api-routes.ts";
import { type LoginParts, loginRoutes } from "./login-routes.ts";
import type { PageFiles } from "./page-files.ts";
import type { Route } from "./route.ts";
import { fileRoute, pageRoutes } from "./routes.ts";

export interface ConsoleParts extends LoginParts {
  readonly files: PageFiles;
}

/** No route uses `parts` before its first request. */
export function consoleRoutes(parts: ConsoleParts): readonly Route[] {
  return [...loginRoutes(parts), ...apiRoutes(), ...pageRoutes, fileRoute(parts.files)];
}
