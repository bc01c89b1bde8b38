/** Images as users name them: `web`, `web@sha256:…` for a specific content, or `debian:13` from the catalogue. */

import { UserError } from "../../base/errors.ts";
import { parseName } from "./name.ts";

export interface ImageReference {
  readonly image: string;
  /** Empty: the current content of the name. */
  readonly imageDigest: string;
  /** The name in the catalogue, if the user has given it. */
  readonly catalogueName?: string;
}

/** Returns whether `text` has the form SYSTEM:VERSION. */
export function isCatalogueName(text: string): boolean {
  return /^[a-z][a-z0-9-]{0,30}:[a-z0-9](?:[a-z0-9.-]{0,28}[a-z0-9])?$/.test(text);
}

export function isUrl(text: string): boolean {
  return /^[a-z][a-z0-9+.-]*:\/\//i.test(text);
}

/** Returns the name that an image of the catalogue has in the cluster: `ubuntu-24-04` for `ubuntu:24.04`. */
export function importedName(catalogueName: string): string {
  return catalogueName.replaceAll(/[:.]/g, "-");
}

/** Parses the name of an image in the cluster, which may be written as in the catalogue. */
export function parseImageName(text: string): string {
  return isCatalogueName(text) ? importedName(text) : parseName(text, "image");
}

/** Throws `UserError INVALID_ARGUMENT`. */
export function parseImage(text: string): ImageReference {
  if (isCatalogueName(text)) return { image: importedName(text), imageDigest: "", catalogueName: text };
  if (isUrl(text))
    throw new UserError("INVALID_ARGUMENT", "a URL is not the name of an image", {
      next: "Download it with `blixard image import URL --name NAME`, then give NAME.",
    });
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
  if (imageDigest !== undefined) return { image: parseImageName(text.slice(0, at)), imageDigest };
  throw new UserError(
    "INVALID_ARGUMENT",
    `${JSON.stringify(text.slice(0, 120))} is not the name of an image or of its content`,
    {
      next: "Write NAME@sha256: and 64 hexadecimal digits, as `blixard image inspect NAME` shows them.",
    },
  );
}
