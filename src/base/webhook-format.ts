/** The formats in which a webhook can get its messages. `json` is blixard's own. */

export const webhookFormats = ["json", "slack", "teams", "discord", "gotify", "ntfy"] as const;
export type WebhookFormat = (typeof webhookFormats)[number];

/** From this level on, a notification target can have a format, and certificate authorities of its own. */
export const targetOptionLevel = 7;
