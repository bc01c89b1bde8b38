/** For tests whose workers have no replicated state: every file counts as intact. */

export const intactDisks = {
  requireIntact: async () => {},
  noteReadError: async () => {},
  noteReplaced: async () => {},
};
