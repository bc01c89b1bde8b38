/** The images of the cluster, the catalogue, and the dialogs that add and remove an image. */

import { useState } from "preact/hooks";
import type { ImagesData } from "../page-data.ts";
import { asSentence, listed } from "../sentence.ts";
import { useShell } from "./action.ts";
import { CallDialog, Check, Field, useForm } from "./dialog.tsx";
import { watchJobs } from "./jobs.tsx";
import { ChangeButton, Loading, Prose } from "./parts.tsx";
import { CreateDialog } from "./plan-dialogs.tsx";
import { useRead } from "./read.ts";
import { sendFile } from "./upload.ts";

/** Those of the images, by their names. */
type Versions = ReadonlyMap<string, string>;

export function Images() {
  const { open } = useShell();
  const { value, error } = useRead<ImagesData>("Image.List", {}, 1_000);
  const taken: Versions = new Map(value?.images.map(({ name, version }) => [name, version]));
  const problem = error?.message ?? value?.catalogueProblem;
  return (
    <>
      <div class="head">
        <div>
          <h1>Images</h1>
          <p class="lead">A new VM gets a copy of a disk image, or boots an installer from an ISO image.</p>
        </div>
        <div class="bar actions">
          <ChangeButton needs="admin" onClick={() => open(<UrlDialog taken={taken} />)}>
            Fetch from a URL…
          </ChangeButton>
          <ChangeButton class="main" needs="cluster" onClick={() => open(<UploadDialog taken={taken} />)}>
            Upload…
          </ChangeButton>
        </div>
      </div>
      {problem && (
        <p class="note" role="alert">
          <Prose text={asSentence(problem)} />
        </p>
      )}
      {value === null ? error === null && <Loading text="Reading the images…" /> : <OwnImages images={value.images} />}
      {value !== null && value.catalogue.length > 0 && <Catalogue rows={value.catalogue} />}
    </>
  );
}

function OwnImages({ images }: Pick<ImagesData, "images">) {
  const { open } = useShell();
  if (images.length === 0)
    return (
      <section class="quiet">The cluster has no image yet. Fetch one of the catalogue, or upload your own.</section>
    );
  return (
    <section>
      <table class="images">
        <thead>
          <tr>
            <th>In the cluster</th>
            <th class="spare">Stored on</th>
            <th class="spare">Used by</th>
            <th>
              <span class="unseen">Action</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {images.map(({ name, version, choice, kind, size, holders, vms }) => (
            <tr key={name}>
              <td>
                <b>{name}</b>
                <span class="why">{`${kind}, ${size}`}</span>
              </td>
              <td class="spare">{holders || "no node"}</td>
              <td class="spare">{listed(vms) || "–"}</td>
              <td class="number">
                <ChangeButton
                  class="small"
                  label={`Create VM from ${name}`}
                  onClick={() => open(<CreateDialog image={choice} />)}
                >
                  Create VM
                </ChangeButton>{" "}
                <ChangeButton
                  class="small"
                  needs="cluster"
                  label={`Remove ${name}…`}
                  refusal={vms.length === 0 ? "" : `It is used by ${listed(vms)}.`}
                  onClick={() => open(<RemoveDialog name={name} version={version} />)}
                >
                  Remove…
                </ChangeButton>
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

function Catalogue({ rows }: { rows: ImagesData["catalogue"] }) {
  const { open } = useShell();
  return (
    <section>
      <table class="images">
        <thead>
          <tr>
            <th>In the catalogue</th>
            <th class="spare">Source</th>
            <th class="spare">A VM gets</th>
            <th>
              <span class="unseen">Action</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={row.name}>
              <td>
                <b>{row.name}</b>
              </td>
              <td class="spare">{row.source}</td>
              <td class="spare">{row.needs}</td>
              <td class="number">
                <ChangeButton
                  class="small"
                  needs="cluster"
                  label={`${verbOf(row)} ${row.name}…`}
                  onClick={() => open(<FetchDialog row={row} />)}
                >
                  {verbOf(row)}…
                </ChangeButton>
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

type CatalogueRow = ImagesData["catalogue"][number];
const verbOf = ({ version }: CatalogueRow): string => (version === undefined ? "Fetch" : "Update");
const keptByVms = "VMs that exist keep the former version.";

function FetchDialog({ row }: { row: CatalogueRow }) {
  const { name, source, version } = row;
  const isThere = version !== undefined;
  return (
    <CallDialog
      title={`${verbOf(row)} ${name}`}
      button={verbOf(row)}
      call="Image.Fetch"
      onDone={watchJobs}
      fields={{ name, newVersion: isThere, version }}
      command={["image", "import", name, ...(isThere ? ["--new-version"] : [])]}
    >
      <p>
        The server downloads it from {source}, and compares it with the published checksum. {isThere && keptByVms}
      </p>
    </CallDialog>
  );
}

/** `shop-1-2` for `shop_1.2.qcow2.xz`. */
function nameFor(file: string): string {
  const words = file
    .toLowerCase()
    .replace(/(?:\.[a-z][a-z0-9]{1,4}){1,2}$/, "")
    .replaceAll(/[^a-z0-9]+/g, "-");
  return words.slice(0, 63).replaceAll(/^-|-$/g, "");
}

/** The name and the checksum of a new image. */
function useNewImage(file: string, taken: Versions, noChecksum: string) {
  const [{ name: typed = "", sha256 = "" }, field] = useForm({});
  const [replaces, setReplaces] = useState(false);
  const name = typed || nameFor(file);
  const newVersion = replaces && taken.has(name);
  return {
    fields: { name, sha256, newVersion, version: taken.get(name) },
    words: [
      "--name",
      name || "NAME",
      ...(sha256 ? ["--sha256", sha256] : []),
      ...(newVersion ? ["--new-version"] : []),
    ],
    inputs: (
      <>
        <div class="fields">
          <Field label="Name" placeholder={name} {...field("name")} />
          <Field label="SHA-256" placeholder={noChecksum} {...field("sha256")} />
        </div>
        {taken.has(name) && (
          <Check label={`Replace the image ${name}`} hint={keptByVms} isChecked={replaces} onChange={setReplaces} />
        )}
      </>
    ),
  };
}

function UploadDialog({ taken }: { taken: Versions }) {
  const [file, setFile] = useState<File | undefined>();
  const { fields, words, inputs } = useNewImage(file?.name ?? "", taken, "optional");
  return (
    <CallDialog<{ job: string }>
      title="Upload an image"
      button="Upload"
      call="Image.Upload"
      isReady={file !== undefined}
      fields={{ ...fields, file: file?.name, bytes: file?.size }}
      command={["image", "import", file === undefined ? "FILE" : `./${file.name}`, ...words]}
      onDone={({ job }) => (watchJobs(), file && sendFile(job, file))}
    >
      <label>
        File
        <input type="file" aria-label="File" onChange={({ currentTarget }) => setFile(currentTarget.files?.[0])} />
        An ISO image, or a disk as qcow2, raw, VMDK, VHDX or VDI, also compressed. Keep this tab open until it is sent.
      </label>
      {inputs}
    </CallDialog>
  );
}

function UrlDialog({ taken }: { taken: Versions }) {
  const [url, setUrl] = useState("");
  const [skips, setSkips] = useState(false);
  const file = url.split(/[?#]/)[0]?.split("/").slice(3).at(-1) ?? "";
  const { fields, words, inputs } = useNewImage(file, taken, "the one published beside it");
  const isUnchecked = skips && fields.sha256 === "";
  return (
    <CallDialog
      title="Fetch an image"
      button="Fetch"
      call="Image.FetchUrl"
      isReady={url !== ""}
      onDone={watchJobs}
      needs="admin"
      fields={{ ...fields, url, isUnchecked }}
      command={["image", "import", url || "URL", ...words, ...(isUnchecked ? ["--no-checksum"] : [])]}
    >
      <Field label="URL" placeholder="https://…" value={url} onInput={setUrl} />
      {inputs}
      {fields.sha256 === "" && <Check label="No checksum is published" isChecked={skips} onChange={setSkips} />}
    </CallDialog>
  );
}

function RemoveDialog({ name, version }: { name: string; version: string }) {
  return (
    <CallDialog
      title={`Remove the image ${name}`}
      button="Remove"
      call="Image.Remove"
      confirm={name}
      fields={{ name, version }}
      command={["image", "remove", name]}
    >
      <p>Its files are deleted on all nodes. This cannot be undone.</p>
    </CallDialog>
  );
}
