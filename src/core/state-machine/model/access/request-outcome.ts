/** From this level on, a recorded request gets an event with its outcome, and a change names its firewall rules. */
export const requestOutcomeLevel = 10;
