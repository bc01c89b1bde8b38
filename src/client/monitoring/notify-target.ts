/** Sets a notification target, for every front end. */

import { UserError } from "../../base/errors.ts";
import { certificatesIn } from "../../base/pem-certificates.ts";
import type { NotifyTargetResponse, SetNotifyTargetRequest } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import type { DaemonSession } from "../session/daemon-session.ts";

/** Of `authorities`, only the certificates are sent: a file may have the key of the server, too. */
export async function setNotifyTarget(
  daemon: Pick<DaemonSession, "read" | "write">,
  { authorities: pem = "", ...settings }: Omit<Init<SetNotifyTargetRequest>, "request">,
): Promise<NotifyTargetResponse> {
  const authorities = certificatesIn(pem).join("\n");
  if (pem !== "" && authorities === "")
    throw new UserError(
      "INVALID_ARGUMENT",
      "the certificate authority of the target is not a certificate in PEM format",
      {
        next: "Give a file with a line -----BEGIN CERTIFICATE-----.",
      },
    );
  return daemon.write((client, request, options) =>
    client.cluster.setNotifyTarget({ ...settings, authorities, request }, options),
  );
}
