/** Reads public SSH keys in the form of `authorized_keys` (sshd(8)), and names the other forms that people have. */

import { UserError } from "../../base/errors.ts";

const keyForm = /^([a-z][a-z0-9@.-]+)[ \t]+(AAAA[A-Za-z0-9+/=]+)(?:[ \t]+(.*))?$/;
const keyWithOptions = /[ \t][a-z][a-z0-9@.-]+[ \t]+AAAA[A-Za-z0-9+/=]+(?:[ \t]|$)/;

/** Throws `INVALID_ARGUMENT` if the text of `file` has anything else. `advice` replaces the advice about files. */
export function parsePublicKeys(text: string, file: string, advice?: string): readonly string[] {
  const refuse = (problem: string, next: string): UserError =>
    new UserError("INVALID_ARGUMENT", `${file} ${problem}`, { next: advice ?? next });
  const secret = "is a private SSH key, which must not leave its machine";
  if (text.includes("PRIVATE KEY-----")) throw refuse(secret, `Give the public SSH key: ${file}.pub`);
  if (text.startsWith("PuTTY-User-Key-File")) throw refuse(secret, `\`puttygen -L ${file}\` prints the public key.`);
  const format = /^-+ ?BEGIN (SSH2 |RSA |)PUBLIC KEY/m.exec(text)?.[1];
  if (format !== undefined) {
    const name = format === "SSH2 " ? "RFC4716" : format === "RSA " ? "PEM" : "PKCS8";
    throw refuse(`has a key in the format ${name}`, `Convert it: \`ssh-keygen -i -m ${name} -f ${file}\`.`);
  }
  const other = "contains no public SSH key, or other lines as well";
  const example = "Give a file like ~/.ssh/id_ed25519.pub.";
  const keys = text.split("\n").flatMap((typed, index) => {
    const line = typed.trim();
    if (line === "" || line.startsWith("#")) return [];
    const parts = keyForm.exec(line)?.slice(1);
    if (parts !== undefined) return [parts.filter((part) => part !== undefined).join(" ")];
    // Dropping an option such as from= or command= would let in more than the owner wants.
    if (keyWithOptions.test(line))
      throw refuse(
        `has options or a host name before the key in line ${index + 1}`,
        "Remove them, or put the whole line into `ssh_authorized_keys` of the user data.",
      );
    throw refuse(`${other}: see line ${index + 1}`, example);
  });
  if (keys.length === 0) throw refuse(other, example);
  return keys;
}
