/**
 * What a cluster, and all that were recovered from it, note in a Ceph pool:
 *
 *     claim NUMBER EPOCH            `pool confirm` in the cluster of this epoch; the highest number counts
 *     ended TIME ADDRESS            the worker of this process knows that it has ended
 *     renewal TIME NODE ADDRESS     a worker may remove this entry of the blocklist
 */

import type { NodeId } from "../../state-machine/model/records.ts";

export interface Claim {
  readonly number: number;
  readonly epoch: number;
}

export interface AddressNote {
  readonly note: string;
  readonly timeMs: number;
  readonly address: string;
}

export interface PoolNotes {
  readonly claim: Claim | null;
  readonly ended: readonly AddressNote[];
  readonly renewals: readonly (AddressNote & { readonly node: NodeId })[];
}

export const claimNote = ({ number, epoch }: Claim): string => `claim ${number} ${epoch}`;
export const endedNote = (timeMs: number, address: string): string => `ended ${Math.floor(timeMs)} ${address}`;

export function renewalNote(timeMs: number, node: NodeId, address: string): string {
  return `renewal ${Math.floor(timeMs)} ${node} ${address}`;
}

/** Leaves out the notes that it does not understand. */
export function parsePoolNotes(notes: readonly string[]): PoolNotes {
  const matching = (pattern: RegExp) => notes.map((note) => pattern.exec(note)).filter((found) => found !== null);
  const claims = matching(/^claim (\d{1,15}) (\d{1,15})$/).map(([, number, epoch]) => ({
    number: Number(number),
    epoch: Number(epoch),
  }));
  const ended = matching(/^ended (\d{1,15}) (\S+)$/).map(([note, time, address = ""]) => ({
    note,
    timeMs: Number(time),
    address,
  }));
  const renewals = matching(/^renewal (\d{1,15}) (\S+) (\S+)$/).map(([note, time, node = "", address = ""]) => ({
    note,
    timeMs: Number(time),
    node,
    address,
  }));
  return { claim: latestClaim(claims), ended, renewals };
}

/** The epoch breaks ties, because two clusters that confirm at once may take the same number. */
export function latestClaim(claims: readonly (Claim | null)[]): Claim | null {
  const given = claims.filter((claim) => claim !== null);
  return given.sort((one, other) => one.number - other.number || one.epoch - other.epoch).at(-1) ?? null;
}

export function hasEnded({ ended }: PoolNotes, address: string): boolean {
  return ended.some((one) => one.address === address);
}
