/** Form of the steps of images on Ceph in a trace (`spec/Images.tla`). Only clusters at level 7 write them. */

/** The row of an image after an applied entry that has changed it. */
export interface TracedImageChange {
  readonly index: number;
  /** The kind of the command. */
  readonly op: string;
  /** The worker that a command about an image names. Otherwise `""`. */
  readonly node: string;
  /** The entry admits the process of a guest. */
  readonly guest?: true;
  readonly image: string;
  readonly uuid: string;
  readonly pool: string;
  /** `none`: the row is deleted. */
  readonly state: "draft" | "used" | "dropped" | "none";
  /** `node` is `""` for an address from the metadata of the image. */
  readonly writers: readonly { readonly address: string; readonly node: string; readonly fenced: boolean }[];
  readonly replacing: boolean;
  /** The cluster was recovered, and has not read the metadata of the image since. */
  readonly inDoubt: boolean;
}

/** An applied entry has added a pool in Ceph, or has confirmed it after a recovery. */
export interface TracedPoolChange {
  readonly index: number;
  readonly pool: string;
}

/** What a worker does in Ceph. `image` is the name that the row of the VM has, and `pool` the name in blixard. */
export type TracedImageStep = {
  readonly vm: string;
  readonly uuid: string;
  readonly pool: string;
  readonly image: string;
} & (
  | /** The worker is about to create the image; to start a process that opens it and waits; to delete it. */
    { readonly event: "MakeImage" | "OpenImage" | "DeleteImage" }
  /** The worker is about to put the addresses on the blocklist; Ceph has confirmed that. */
  | { readonly event: "FenceWriters" | "WritersFenced"; readonly addresses: readonly string[] }
  /** The worker is about to let the process with this address write. */
  | { readonly event: "AdmitWriter"; readonly address: string }
  /** The process with this address has ended. `orderly`: it has closed the image, so no write is in flight. */
  | { readonly event: "WriterEnded"; readonly address: string; readonly orderly: boolean }
);
