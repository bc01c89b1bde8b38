/** The web console loads this file too, so it imports nothing. */

/** The formats in which a webhook can get its messages. `json` is blixard's own. */
export const webhookFormats = ["json", "slack", "teams", "discord", "gotify", "ntfy"] as const;

export type WebhookFormat = (typeof webhookFormats)[number];
