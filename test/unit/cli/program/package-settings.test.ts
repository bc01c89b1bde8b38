import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

// Operators have edited their copy. If the packaged one changes too, dpkg stops an upgrade with a question, which
// the command of `cluster maintain --run` cannot answer.
test("the settings file of the Debian package stays as it was released", () => {
  const content = readFileSync(new URL("../../../../share/node.yaml", import.meta.url));
  expect(createHash("sha256").update(content).digest("hex").slice(0, 16)).toBe("71e996139b165cda");
});

// The daemon has ended before systemd restarts it, so only this command can ask for the long lease (row W16).
test("an upgrade of the package stops the daemon for a restart", () => {
  const script = readFileSync(new URL("../../../../share/debian/postinst", import.meta.url), "utf8");
  const [restart] = /^restart\(\) \{$[^]*?^\}$/m.exec(script)!;
  const stubs = `exec 3>&1
    blixard() { if [ "$2" = config ]; then echo "listen  n1:7100  file"; else echo "$*" >&3; fi; }
    systemctl() { echo "systemctl $*"; }`;
  expect(execFileSync("sh", ["-ec", `${stubs}\n${restart}\nrestart`], { encoding: "utf8" })).toBe(
    "node stop --safely --for-restart --addr n1:7100\nsystemctl restart blixard.service\n",
  );
});

test.for([
  ["20.20.2", "2026-04-30"],
  ["22.1.0", "2027-04-30"],
  ["23.11.1", "2025-06-01"],
  ["24.0.0", "2028-04-30"],
  ["25.0.0", "2026-06-01"],
  ["26.0.0", "2029-04-30"],
  ["27.0.0", "2030-04-30"],
] as const)("a package with Node.js %s gets a warning after %s", async ([version, end]) => {
  const { endOfLifeWarning } = await import(new URL("../../../../bin/build/node-support.js", import.meta.url).href);
  const lastDay = new Date(`${end}T12:00Z`);
  expect(endOfLifeWarning(version, lastDay)).toBeNull();
  const warning = endOfLifeWarning(version, new Date(lastDay.getTime() + 86_400_000));
  expect(warning).toContain(`Node.js ${version}, which gets no security fixes since ${end}`);
});
