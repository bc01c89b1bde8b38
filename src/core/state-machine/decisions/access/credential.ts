/** Decisions about certificate authorities, and keys of nodes and users. */

import type { CredentialAnswered, CredentialCommand } from "../../model/access/credential-record.ts";
import { accept, refuse, type Decision, type Write } from "../../model/decision.ts";
import { signingPin } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";

const unchanged: CredentialAnswered = { changed: false };
const changed: CredentialAnswered = { changed: true };

export function decideCredential(state: ReplicatedState, command: CredentialCommand, index: number): Decision {
  switch (command.kind) {
    case "authority-add": {
      const { pin, certificate, sealedKey, after } = command;
      if (state.authorities.has(pin)) return accept(unchanged);
      // Two nodes may have created an authority at the same time.
      if (after !== signingPin(state)) return refuse("CONFLICT", "authority-changed");
      const record = { certificate, sealedKey, createdIndex: index };
      return accept(changed, { table: "authority", key: pin, record });
    }
    case "authority-remove": {
      const { pin } = command;
      if (pin === signingPin(state)) return refuse("CONFLICT", "authority-in-use");
      return state.authorities.has(pin)
        ? accept(changed, { table: "authority", key: pin, record: null })
        : accept(unchanged);
    }
    case "credential-set":
      return decideKey(state, command.subject, command.publicKey);
  }
}

function decideKey(state: ReplicatedState, subject: string, key: string): Decision {
  const node = subject.slice("node/".length);
  if (state.former.has(node)) return refuse("REMOVED", "node-removed", node);
  if (isOnlyKey(state, subject, key)) return accept(unchanged);
  return accept(changed, keyWrite(subject, key));
}

function isOnlyKey(state: ReplicatedState, subject: string, key: string): boolean {
  const keys = state.credentials.get(subject)?.keys ?? [];
  return keys.length === 1 && keys[0] === key;
}

/** Returns the write that makes `key` the only key of the subject. */
export function keyWrite(subject: string, key: string): Write {
  return { table: "credential", key: subject, record: { keys: [key] } };
}
