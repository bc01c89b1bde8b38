/** Parts of `TraceCheck.detail` that the daemon writes, and that the views of its status recognise. */

/** Lines have no time, so a check knows of those from before its start only how long it has worked on them. */
export const catchingUpDetail = "catching up with the lines from before its start";
