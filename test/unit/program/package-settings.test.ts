import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

// Operators have edited their copy. If the packaged one changes too, dpkg stops an upgrade with a question, which
// the command of `cluster maintain --run` cannot answer.
test("the settings file of the Debian package stays as it was released", () => {
  const content = readFileSync(new URL("../../../share/node.yaml", import.meta.url));
  expect(createHash("sha256").update(content).digest("hex").slice(0, 16)).toBe("71e996139b165cda");
});

// The daemon has ended before systemd restarts it, so only this command can ask for the long lease (row W16).
test("an upgrade of the package stops the daemon for a restart", () => {
  const script = readFileSync(new URL("../../../share/debian/postinst", import.meta.url), "utf8");
  const [restart] = /^restart\(\) \{$[^]*?^\}$/m.exec(script)!;
  const stubs = `exec 3>&1
    blixard() { if [ "$2" = config ]; then echo "listen  n1:7100  file"; else echo "$*" >&3; fi; }
    systemctl() { echo "systemctl $*"; }`;
  expect(execFileSync("sh", ["-ec", `${stubs}\n${restart}\nrestart`], { encoding: "utf8" })).toBe(
    "node stop --safely --for-restart --addr n1:7100\nsystemctl restart blixard.service\n",
  );
});
