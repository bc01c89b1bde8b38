/**
 * Number of replies that the cluster keeps for a session: those to its latest sequence numbers. A client must have the
 * reply to a request before it sends one that is this much later, since the cluster would forget the earlier one. The
 * number is part of the replicated state, so all members must use the same one.
 */
export const sessionWindow = 1_024;
