/** The server of `blixard web`: the files of the page, its live content, and its calls. */

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { UserError } from "../../base/errors.ts";
import type { WebSettings } from "../views/cluster-state.ts";
import { type Connect, DaemonLink } from "./daemon-link.ts";
import { type Site, dispatcher } from "./dispatch.ts";
import { foreignSite, hasToken } from "./guard.ts";
import { PageFiles } from "./page-files.ts";
import { fileRoute, pageRoutes } from "./routes.ts";
import { Visitor } from "./visitor.ts";

export interface WebOptions extends WebSettings {
  /** 0: a free one. */
  readonly port: number;
  readonly connect: Connect;
  /** Default: the files that the build has made. */
  readonly files?: PageFiles;
}

export interface RunningWeb {
  /** With the token. */
  readonly url: string;
  close(): void;
}

/** Throws if the daemon does not answer, or the port is in use. */
export async function startWeb(options: WebOptions): Promise<RunningWeb> {
  const { port, files = new PageFiles() } = options;
  const visitor = new Visitor(await DaemonLink.open(options.connect), options);
  const token = randomBytes(32).toString("base64url");
  const server = createServer(
    { requestTimeout: 0, headersTimeout: 60_000 },
    dispatcher(siteOf(visitor, token, files, options)),
  );
  const close = (): void => {
    server.close();
    server.closeAllConnections();
    visitor.close();
  };
  try {
    await once(server.listen(port, "127.0.0.1"), "listening");
  } catch (error) {
    close();
    const { code, message } = error as NodeJS.ErrnoException;
    throw new UserError(
      code === "EADDRINUSE" ? "PORT_IN_USE" : "FAILED",
      `cannot listen on 127.0.0.1:${port}: ${message}`,
      {
        next: "Name another port with --port, or leave it out.",
      },
    );
  }
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/#${token}`, close };
}

function siteOf(visitor: Visitor, token: string, files: PageFiles, { isReadOnly }: WebSettings): Site {
  // The mirror begins to read at once, so that the first page need not wait for it.
  const { mirror } = visitor;
  return {
    routes: [...pageRoutes, fileRoute(files, () => mirror.prepare())],
    foreignSite: ({ headers }) => foreignSite(headers),
    admit({ request }, { may }) {
      const next = "Open the whole address that `blixard web` has printed. Each start makes a new one.";
      if (!hasToken(request.headers, token))
        throw new UserError("UNAUTHENTICATED", "the token is missing or wrong", { next });
      if (isReadOnly && may !== "viewer")
        throw new UserError("FORBIDDEN", "this web console was started with --read-only");
      return visitor;
    },
    statuses: { MESSAGE_TOO_LARGE: 400 },
  };
}
