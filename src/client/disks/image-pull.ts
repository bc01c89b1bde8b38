/** `image pull`: shows the progress while a node fetches an image. */

import { UserError } from "../../base/errors.ts";
import type { ImageProgress } from "../../transport/messages.generated.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { shareDone } from "../session/progress.ts";

/** Resolves to the last message when the image is complete and verified. */
export async function pullImage(
  daemon: DaemonSession,
  name: string,
  node: string,
  progress = daemon.newProgress(),
): Promise<ImageProgress> {
  for await (const progressed of daemon.stream((client, options) => client.image.pull({ name, node }, options))) {
    if (progressed.done) {
      progress.end();
      return progressed;
    }
    progress.show(
      `fetching ${progressed.part} of ${name} from ${progressed.from}`,
      shareDone(progressed.bytes, progressed.total),
    );
  }
  progress.end();
  throw new UserError("OUTCOME_UNKNOWN", `the daemon ended the stream before image ${name} was complete`, {
    next: "Run the command again; it continues where it stopped.",
  });
}
