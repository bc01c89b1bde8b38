/** Credentials with which the cluster logs in to other systems. `omitted-credentials.ts` keeps them out of backups. */

declare const mark: unique symbol;

/** The type of each such field in a record. */
export type OutsideCredential = string & { readonly [mark]?: true };

/** Stands for a credential that a backup in clear has left out. It must never be sent to the other system. */
export const omitted = "(omitted)";

/** The paths of all marked fields in `T`, such as `.settings.webhook`. The elements of a list have the list's path. */
export type CredentialPaths<T, Depth extends readonly 0[] = []> = Depth["length"] extends 6
  ? never
  : T extends string
    ? typeof mark extends keyof T
      ? ""
      : never
    : T extends readonly (infer Element)[]
      ? CredentialPaths<Element, [...Depth, 0]>
      : T extends object
        ? { [K in keyof T & string]-?: `.${K}${CredentialPaths<T[K], [...Depth, 0]>}` }[keyof T & string]
        : never;
