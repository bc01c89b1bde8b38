/**
 * Sets SHELL and HOME if they are missing. oclif throws if it cannot find either, already while its modules are loaded.
 * So this module is imported first.
 */

import { findHomeDirectory, noHome } from "../../base/os/user-account.ts";

process.env["SHELL"] ??= "/bin/sh";
if (findHomeDirectory() === undefined) process.env["HOME"] = noHome;
