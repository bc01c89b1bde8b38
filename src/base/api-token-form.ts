/** The form of a token for the HTTP API. Its fixed beginning lets scanners find one that was published by mistake. */

export const formatApiToken = (user: string, secret: string): string => `blixard_api.${user}.${secret}`;

/** Returns the user whom a token names; undefined if the text is no such token. */
export const userOfApiToken = (text: string): string | undefined => /^blixard_api\.([a-z0-9-]+)\./.exec(text)?.[1];
