/** Sets a notification target, for every front end. */

import { UserError } from "../../base/errors.ts";
import { certificatesIn } from "../../base/pem-certificates.ts";
import { targetOptionLevel } from "../../machine/model/level.ts";
import type { NotifyTargetResponse, SetNotifyTargetRequest } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { clusterLevel } from "../cluster/cluster-level.ts";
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
  if (authorities !== "" || (settings.format || "json") !== "json") await requireOptions(daemon);
  return daemon.write((client, request, options) =>
    client.cluster.setNotifyTarget({ ...settings, authorities, request }, options),
  );
}

/** An older daemon would ignore the format and the authorities. */
async function requireOptions(daemon: Pick<DaemonSession, "read">): Promise<void> {
  const level = await clusterLevel(daemon);
  if (level >= targetOptionLevel) return;
  throw new UserError(
    "WRONG_STATE",
    `the format and the authority of a target need level ${targetOptionLevel}, and the cluster is at level ${level}`,
    { next: "Upgrade all nodes, and run `blixard cluster upgrade --finish`." },
  );
}
