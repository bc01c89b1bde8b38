/**
 * A backup in clear must not open other systems to whoever reads it, above all not the bucket with the second copy.
 * So it has `omitted` in place of each field of the type `OutsideCredential`. The table below has a row for each such
 * field; the type checker insists on that. A restored cluster keeps all other settings, lists what it lacks, and
 * contacts no system without its credential. The key of an encrypted schedule is left out as an absent field.
 */

import { type CredentialPaths, omitted } from "../model/access/outside-credential.ts";
import { userSubject } from "../model/access/credential-record.ts";
import { isObject } from "../model/check-value.ts";
import type { Write } from "../model/decision.ts";
import type { ScheduleRecord } from "../model/disks/schedule-record.ts";
import type { ReplicatedState } from "./state.ts";

type PathsOf<W> = W extends Write ? `${W["table"]}${CredentialPaths<W["record"]>}` : never;

export interface LackingCredential {
  readonly what: string;
  /** The command that enters it. */
  readonly command: string;
}

interface CredentialField {
  readonly table: "schedules" | "targets" | "web" | "cephPools" | "credentials";
  /** `name` is the key of the row. */
  readonly lacking: (name: string) => LackingCredential;
}

const s3Key: CredentialField = {
  table: "schedules",
  lacking: (name) => ({
    what: `the S3 access key of schedule ${name}`,
    command: `repeat \`blixard backup schedule ${name}\` with BLIXARD_S3_ACCESS_KEY and BLIXARD_S3_SECRET_KEY`,
  }),
};

const credentialFields: Readonly<Record<PathsOf<Write>, CredentialField>> = {
  "schedule.settings.s3.accessKey": s3Key,
  "schedule.settings.s3.secretKey": s3Key,
  "credential.user.factor.sealed": {
    table: "credentials",
    lacking: (subject) => {
      const name = subject.slice(userSubject("").length);
      return {
        what: `the second factor of user ${name}`,
        command: `let the user log in with a recovery code, or run \`blixard user reset-factor ${name}\``,
      };
    },
  },
  "shared-pool.secretKey": {
    table: "cephPools",
    lacking: (name) => ({
      what: `the Ceph key of pool ${name}`,
      command: `repeat \`blixard pool add ${name}\` with --ceph-keyring`,
    }),
  },
  "target.settings.webhook": {
    table: "targets",
    lacking: (name) => ({
      what: `the webhook of target ${name}`,
      command: `repeat \`blixard notify add ${name}\` with --webhook`,
    }),
  },
  "target.settings.mail.login.password": {
    table: "targets",
    lacking: (name) => ({
      what: `the mail password of target ${name}`,
      command: `repeat \`blixard notify add ${name}\` with --password-file`,
    }),
  },
  "web.settings.oidc.clientSecret": {
    table: "web",
    lacking: () => ({
      what: "the client secret of OIDC",
      command: "run `blixard cluster web` with --oidc-secret-file",
    }),
  },
};

const fields = Object.entries(credentialFields).map(([text, field]) => {
  const [rowTable, ...path] = text.split(".");
  return { ...field, rowTable, path };
});

function withOmitted(value: unknown, path: readonly string[]): unknown {
  const [name, ...rest] = path;
  if (Array.isArray(value)) return value.map((element) => withOmitted(element, path));
  if (name === undefined) return value === "" ? value : omitted;
  return isObject(value) && name in value ? { ...value, [name]: withOmitted(Reflect.get(value, name), rest) } : value;
}

function valuesAt(value: unknown, path: readonly string[]): readonly unknown[] {
  const [name, ...rest] = path;
  if (Array.isArray(value)) return value.flatMap((element) => valuesAt(element, path));
  if (name === undefined) return [value];
  return isObject(value) && name in value ? valuesAt(Reflect.get(value, name), rest) : [];
}

/** Encryption stays on, so that a restored cluster writes no backups in clear. */
function withoutBackupKey(record: ScheduleRecord): ScheduleRecord {
  if (record.encryption === undefined) return record;
  const { key: _, ...encryption } = record.encryption;
  return { ...record, encryption };
}

/** Returns the JSON of a row of `table` for a backup in clear. */
export function withoutCredentials(table: string, json: string): string {
  const paths = fields.filter(({ rowTable }) => rowTable === table).map(({ path }) => path);
  if (paths.length === 0) return json;
  const record = paths.reduce<unknown>(withOmitted, JSON.parse(json));
  return JSON.stringify(table === "schedule" ? withoutBackupKey(record as ScheduleRecord) : record);
}

/** Returns the credentials whose value passes the test. */
function credentialsWith(state: ReplicatedState, isWanted: (value: unknown) => boolean): readonly LackingCredential[] {
  const found = fields.flatMap(({ table, path, lacking }) =>
    state[table].keys().flatMap((name) => (valuesAt(state[table].get(name), path).some(isWanted) ? lacking(name) : [])),
  );
  const backupKeys = state.schedules.keys().flatMap((name) => {
    const { encryption } = state.schedules.get(name) ?? {};
    if (encryption === undefined || !isWanted(encryption.key ?? omitted)) return [];
    return {
      what: `the recovery key ${encryption.keyId} of schedule ${name}`,
      command: `repeat \`blixard backup schedule ${name}\` with --key-file`,
    };
  });
  return [...new Map([...backupKeys, ...found].map((one) => [one.what, one])).values()];
}

/** Returns what an admin must enter again after a restore from a backup in clear. */
export function lackingCredentials(state: ReplicatedState): readonly LackingCredential[] {
  return credentialsWith(state, (value) => value === omitted);
}

/** Describes the credentials that each data directory has. */
export function heldCredentials(state: ReplicatedState): readonly string[] {
  return credentialsWith(state, (value) => value !== omitted && value !== "").map(({ what }) => what);
}
