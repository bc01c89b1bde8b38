/** Roles of users. */

/** Each role may do everything that the roles before it may do. */
export const roles = ["viewer", "operator", "admin"] as const;
export type Role = (typeof roles)[number];
