/** Raft and the replicated machine know nodes by their ids. Operators know them by their names. */

import { UserError } from "../../base/errors.ts";
import type { Member } from "../../core/raft/configuration.ts";

/** An id at the beginning of a message, or after the word "node". Elsewhere it may be the text of a user. */
const nodeId = /(?<=^|\bnode )[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/g;

/** Puts the name of a member before its id in the message of an error. */
export function withNodeNames(error: UserError, members: () => readonly Member[]): UserError {
  const message = error.message.replace(nodeId, (id) => {
    const member = members().find((one) => one.id === id);
    return member === undefined ? id : `${member.name} (${id})`;
  });
  return message === error.message ? error : new UserError(error.code, message, error.place, error.phrase);
}
