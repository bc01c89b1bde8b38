import { sentFileMib } from "../../../base/os/bounded-file.ts";
import { Flags } from "@oclif/core";
import { UserError, exitStatus } from "../../../base/errors.ts";
import { durationFlag } from "../../../client/settings/value-flags.ts";
import { parseWholeNumber } from "../../../client/values/name.ts";
import { DaemonCommand } from "../../session/command.ts";
import { webAnswer } from "../../views/logins/web-view.ts";
import { changeWeb } from "../../../client/logins/web-change.ts";
import { readTextFileSync } from "../../../base/os/text-file.ts";
import type { SetWebRequest } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";

const oidcFlags = ["oidc-issuer", "oidc-client", "oidc-secret-file", "oidc-role", "oidc-groups-claim"];

export default class ClusterWeb extends DaemonCommand {
  static override summary = "Show or change the web console, which every voter serves by HTTPS with a login.";
  static override description =
    "Without flags, it shows the addresses. Settings that you do not name stay as they are. Users set their password with the link that `user add` prints, or log in by OpenID Connect. Exits with 1 if a voter cannot follow a change.";
  static override examples = [
    "<%= config.bin %> cluster web --on",
    "<%= config.bin %> cluster web --authority",
    "<%= config.bin %> cluster web --cert-file /etc/ssl/console.pem --key-file /etc/ssl/private/console.key",
    "<%= config.bin %> cluster web --url https://vms.example.org --proxy 192.0.2.9",
    "<%= config.bin %> cluster web --oidc-issuer https://id.example.org --oidc-client blixard --oidc-role ops=operator",
  ];
  static override flags = {
    on: Flags.boolean({ description: "Switch the console on." }),
    off: Flags.boolean({ description: "Switch it off, and end all logins.", exclusive: ["on"] }),
    port: Flags.custom<number>({ parse: async (text) => parseWholeNumber(text, "a port", 0, 65_535) })({
      description: "The port on each voter, at first 8443. 0: a free one.",
      helpValue: "PORT",
    }),
    "login-ttl": durationFlag({ description: "How long a new login lasts, at first 12h." }),
    "require-factor": Flags.boolean({
      description:
        "Require a second factor for each login with a password. Users without one set it up at their next login.",
      allowNo: true,
    }),
    url: Flags.string({
      description: "A further address of the console, such as that of a reverse proxy. `none` removes all.",
      multiple: true,
      multipleNonGreedy: true,
      helpValue: "URL",
    }),
    proxy: Flags.string({
      description: "Believe the header X-Forwarded-For from this IP address. `none` removes all.",
      multiple: true,
      multipleNonGreedy: true,
      helpValue: "ADDRESS",
    }),
    "cert-file": Flags.string({
      description: "Absolute path of a certificate chain on each voter. It is read again when it changes.",
      dependsOn: ["key-file"],
      helpValue: "FILE",
    }),
    "key-file": Flags.string({ description: "Absolute path of its key.", dependsOn: ["cert-file"], helpValue: "FILE" }),
    "no-cert-file": Flags.boolean({ description: "Use the console's own authority again.", exclusive: ["cert-file"] }),
    authority: Flags.boolean({ description: "Print only the certificate of that authority, for browsers." }),
    "oidc-issuer": Flags.string({ description: "Let users log in at this OpenID Connect provider.", helpValue: "URL" }),
    "oidc-client": Flags.string({ description: "The client id that the provider knows.", helpValue: "ID" }),
    "oidc-secret-file": Flags.string({ description: "Read the client secret from this file.", helpValue: "FILE" }),
    "oidc-role": Flags.string({
      description:
        "Give a role to the members of a group; with GROUP=ROLE:PROJECT,PROJECT only in these projects. Replaces all former ones.",
      multiple: true,
      multipleNonGreedy: true,
      helpValue: "GROUP=ROLE",
    }),
    "oidc-groups-claim": Flags.string({
      description: "The claim with the groups, at first groups.",
      helpValue: "NAME",
    }),
    "no-oidc": Flags.boolean({ description: "Remove the provider, and end its logins.", exclusive: oidcFlags }),
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(ClusterWeb);
    const change = await changeOf(flags);
    const isChange = Object.keys(change).length > 0;
    const status = isChange
      ? await changeWeb(this.daemon(flags), change)
      : await this.daemon(flags).read((client, options) => client.cluster.getWeb({}, options));
    const { authority } = status;
    if (flags.authority && authority === "")
      throw new UserError(
        "NOT_FOUND",
        "the console has no authority: it was never on, or has its certificate from files",
        {
          next: "See `blixard cluster web`.",
        },
      );
    await this.print(
      flags,
      flags.authority ? { json: { authority }, text: () => authority.trimEnd() } : webAnswer(status),
    );
    if (isChange && status.servers.some(({ problem }) => problem !== "")) this.exit(exitStatus.failed);
  }
}

type Given = Readonly<
  Record<"on" | "off" | "no-cert-file" | "no-oidc", boolean> &
    Record<"require-factor", boolean | undefined> &
    Record<"port" | "login-ttl", number | undefined> &
    Record<"url" | "proxy" | "oidc-role", readonly string[] | undefined> &
    Record<
      `${"cert" | "key" | "oidc-secret"}-file` | `oidc-${"issuer" | "client" | "groups-claim"}`,
      string | undefined
    >
>;

async function changeOf(flags: Given): Promise<Init<SetWebRequest>> {
  const { on, off, port, url, proxy, "login-ttl": loginMs, "cert-file": certificate, "key-file": key = "" } = flags;
  const listOf = (values: readonly string[]) => ({ values: String(values) === "none" ? [] : values });
  return {
    ...((on || off) && { isOn: !off }),
    ...(port !== undefined && { port }),
    ...(loginMs !== undefined && { loginSeconds: Math.round(loginMs / 1000) }),
    ...(flags["require-factor"] !== undefined && { requiresFactor: flags["require-factor"] }),
    ...(url && { urls: listOf(url) }),
    ...(proxy && { proxies: listOf(proxy) }),
    ...(certificate !== undefined && { files: { certificate, key } }),
    ...(flags["no-cert-file"] && { files: {} }),
    ...(oidcFlags.some((name) => flags[name as keyof Given]) && { oidc: await providerOf(flags) }),
    ...(flags["no-oidc"] && { oidc: {} }),
  };
}

async function providerOf(flags: Given): Promise<NonNullable<Init<SetWebRequest>["oidc"]>> {
  const { "oidc-issuer": issuer = "", "oidc-client": clientId = "", "oidc-secret-file": file } = flags;
  // The name of a group may contain `=`, as in LDAP.
  const roles = (flags["oidc-role"] ?? []).map((text) => {
    const [, group = text, role = "", projects] = /^(.*)=([^=:]*)(?::([^=]*))?$/s.exec(text) ?? [];
    return { group, role, projects: projects?.split(",") ?? [] };
  });
  const clientSecret = file === undefined ? "" : secretIn(file);
  return { issuer, clientId, clientSecret, groupsClaim: flags["oidc-groups-claim"] ?? "", roles };
}

function secretIn(file: string): string {
  const refusal = (reason: string): UserError =>
    new UserError("INVALID_ARGUMENT", `${file} has no client secret: ${reason}`, {
      next: "Write the secret that the provider shows into this file.",
    });
  let secret: string;
  try {
    secret = readTextFileSync(file, sentFileMib).trim();
  } catch (error) {
    throw error instanceof UserError ? error : refusal((error as Error).message);
  }
  if (secret === "") throw refusal("it is empty");
  return secret;
}
