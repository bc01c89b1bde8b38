/** Downloads of files. After a broken connection, they resume by a range request (RFC 9110, section 14). */

import { appendFileSync, closeSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { setTimeout as delay } from "node:timers/promises";

import { UserError } from "../../base/errors.ts";
import { flag, withFlags } from "../../base/flagged-text.ts";
import { formatBytes } from "../values/size.ts";
import { fileNameIn, shownUrl } from "../values/url.ts";
import { systemErrorOf, userErrorOf } from "../session/user-error.ts";
import { progressBar, type ProgressReport } from "../session/progress.ts";
import { ignore, tryOr } from "../../base/os/expected-errors.ts";
import { sizeOf } from "../../base/os/open-file.ts";
import type { AddressGuard } from "./address-guard.ts";
import type { RequestOptions, Response } from "./http-request.ts";
import { phrase, phrasedError } from "../../core/state-machine/texts/wording.ts";

export interface Download {
  readonly url: URL;
  /** The file to write. If it has the beginning of the same content, only the rest is downloaded. */
  readonly path: string;
  /** The published checksum, which identifies the content. */
  readonly digest: string | undefined;
  readonly progress: ProgressReport;
  readonly signal: AbortSignal;
  readonly guard?: AddressGuard | undefined;
}

/** Describes the content of which a file has the beginning. It is stored beside the file. */
interface Origin {
  readonly digest?: string | undefined;
  /** The value for `If-Range`. */
  readonly validator?: string | undefined;
  readonly bytes?: number | undefined;
}

/** The pauses between attempts that bring no new bytes. */
const pausesMs = [250, 1_000, 2_000];
const mostListBytes = 4 * 1024 * 1024;

/** Downloads a file. Throws `UserError`, and keeps what it has received. */
export async function downloadFile(download: Download): Promise<void> {
  const { url, path, digest, progress, signal } = download;
  if (originOf(path)?.digest !== digest) await rm(path, { force: true });
  try {
    await withRetries(
      url,
      signal,
      () => receiveRest(download),
      () => sizeOf(path),
    );
    const bytes = await sizeOf(path);
    progress.done(stepOf(url), progressBar(bytes, bytes));
  } finally {
    progress.end();
  }
}

/** Downloads a list of checksums. Throws `NOT_FOUND` if the server has none at this URL. */
export function downloadText(url: URL, signal: AbortSignal, guard?: AddressGuard): Promise<string> {
  const read = async ({ status, body }: Response): Promise<string> => {
    if (status !== 200) throw refusal(url, status);
    const pieces: Buffer[] = [];
    let bytes = 0;
    for await (const piece of body as AsyncIterable<Buffer>) {
      pieces.push(piece);
      if ((bytes += piece.length) > mostListBytes)
        throw new UserError("INVALID_ARGUMENT", `${shownUrl(url)} is too large for a list of checksums`, {
          next: withFlags`Give a list such as SHA256SUMS with ${flag("checksums")}.`,
        });
    }
    return Buffer.concat(pieces).toString();
  };
  return withRetries(url, signal, () => get(url, { signal, guard }, read));
}

async function get<T>(url: URL, options: RequestOptions, use: (response: Response) => Promise<T>): Promise<T> {
  const { withResponse } = await import("./http-request.ts");
  return withResponse(url, options, use);
}

const stepOf = (url: URL): string => `downloading ${fileNameIn(url)}`;

async function receiveRest(download: Download): Promise<void> {
  const { url, path, digest, signal, guard } = download;
  const { validator, bytes } = originOf(path) ?? {};
  // Without a checksum and a validator, nothing would show that the file has changed on the server.
  const offset = (digest ?? validator) === undefined ? 0 : await sizeOf(path);
  if (digest !== undefined && offset === bytes) return;
  const range = { range: `bytes=${offset}-`, ...(validator === undefined ? {} : { "if-range": validator }) };
  const options = { headers: offset === 0 ? {} : range, signal, guard, isChecked: digest !== undefined };
  const isDone = await get(url, options, async (response) => {
    const { status, header } = response;
    const [, first, total] = /^bytes (\d+)-\d+\/(\d+)$/.exec(header("content-range") ?? "") ?? [];
    if (status === 200) await receiveWhole(download, response);
    else if (status === 206 && Number(first) === offset) await append(download, response, offset, Number(total));
    else if (offset > 0 && (status === 206 || status === 416)) return false;
    else throw refusal(url, status);
    return true;
  });
  if (isDone) return;
  await rm(path);
  await receiveRest(download);
}

async function receiveWhole(download: Download, response: Response): Promise<void> {
  const { path, digest } = download;
  const tag = response.header("etag");
  const length = response.header("content-length");
  const validator = tag === undefined || tag.startsWith("W/") ? response.header("last-modified") : tag;
  const bytes = length === undefined ? undefined : Number(length);
  rmSync(path, { force: true });
  writeFileSync(originPath(path), JSON.stringify({ digest, validator, bytes } satisfies Origin));
  await append(download, response, 0, bytes);
}

/** Writes each piece at once, because a stream drops what it has buffered when its connection breaks. */
async function append(download: Download, { body }: Response, offset: number, total?: number): Promise<void> {
  const { url, path, progress } = download;
  const file = openSync(path, "a", 0o600);
  let bytes = offset;
  const write = (piece: Buffer, _: unknown, done: (error?: Error) => void): void => {
    try {
      appendFileSync(file, piece);
    } catch (error) {
      return done(error as Error);
    }
    bytes += piece.length;
    progress.show(stepOf(url), total === undefined ? formatBytes(bytes) : progressBar(bytes, total));
    done();
  };
  await pipeline(body, new Writable({ write })).finally(() => closeSync(file));
  if (total !== undefined && bytes < total) throw new Error("the server has sent only a part of the file");
}

/** Repeats `attempt` after failures of the network, for as long as `received` grows. */
async function withRetries<T>(
  url: URL,
  signal: AbortSignal,
  attempt: () => Promise<T>,
  received = async (): Promise<number> => 0,
): Promise<T> {
  let most = await received();
  for (let failures = 0; ; failures += 1) {
    try {
      return await attempt();
    } catch (thrown) {
      signal.throwIfAborted();
      const error = userErrorOf(thrown) ?? systemErrorOf(thrown) ?? networkError(url, thrown);
      const bytes = await received();
      if (bytes > most) {
        most = bytes;
        failures = 0;
      }
      const pauseMs = pausesMs[failures];
      if (error.code !== "UNREACHABLE" || pauseMs === undefined) throw error;
      await delay(pauseMs);
    }
  }
}

const tryAgain = "Repeat the command: the download resumes where it stopped.";

function networkError(url: URL, thrown: unknown): UserError {
  const { code = "", message } = thrown as NodeJS.ErrnoException;
  const text = `cannot download ${shownUrl(url)}: ${message || code}`;
  if (/CERT|SIGNATURE/.test(code))
    return new UserError("FAILED", text, {
      next: "Check the clock of this machine. For a private certificate authority, name its certificate in NODE_EXTRA_CA_CERTS.",
    });
  return new UserError("UNREACHABLE", text, { next: `Check the network, HTTPS_PROXY and NO_PROXY. ${tryAgain}` });
}

function refusal(url: URL, status: number): UserError {
  const said = phrase("download-refused", shownUrl(url), status);
  if (status >= 500 || status === 408 || status === 429) return phrasedError("UNREACHABLE", said, { next: tryAgain });
  return phrasedError(status === 404 || status === 410 ? "NOT_FOUND" : "FAILED", said, {
    next: "Check the URL. If it is from the catalogue, give the current one to `blixard image import`.",
  });
}

const originPath = (path: string): string => `${path}.origin`;

function originOf(path: string): Origin | undefined {
  return tryOr(() => JSON.parse(readFileSync(originPath(path), "utf8")) as Origin, ignore("absent", "SyntaxError"));
}
