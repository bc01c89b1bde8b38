/** Images as users name them: `web`, or `web@sha256:…` for a specific content. */

import { UserError } from "../../base/errors.ts";
import { parseName } from "./name.ts";

export interface ImageReference {
  readonly image: string;
  /** Empty: the current content of the name. */
  readonly imageDigest: string;
}

/** Throws `UserError INVALID_ARGUMENT`. */
export function parseImage(text: string): ImageReference {
  if (text.includes("/"))
    throw new UserError(
      "INVALID_ARGUMENT",
      `${JSON.stringify(text.slice(0, 120))} is a path, not the name of an image`,
      {
        next: "For the driver runner, link the directory as runners/NAME in the data directory of the worker, and give NAME; restart the daemon after its first runner. For qemu, use `blixard image import` first.",
      },
    );
  const at = text.indexOf("@");
  if (at < 0) return { image: parseName(text, "image"), imageDigest: "" };
  const [, imageDigest] = /^sha256:([0-9a-f]{64})$/.exec(text.slice(at + 1)) ?? [];
  if (imageDigest !== undefined) return { image: parseName(text.slice(0, at), "image"), imageDigest };
  throw new UserError(
    "INVALID_ARGUMENT",
    `${JSON.stringify(text.slice(0, 120))} is not the name of an image or of its content`,
    {
      next: "Write NAME@sha256: and 64 hexadecimal digits, as `blixard image inspect NAME` shows them.",
    },
  );
}
