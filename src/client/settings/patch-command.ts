/**
 * The command that the help, the web page and the manual suggest for `cluster maintain --run`. A new kernel is a new
 * package, which a plain `upgrade` holds back. Without stdin, dpkg cannot ask what to do with an edited settings file.
 */
export const patchCommand = "apt-get update && apt-get -y --with-new-pkgs -o Dpkg::Options::=--force-confold upgrade";
