/**
 * The script that gives a guest with /etc/network/interfaces, such as Alpine, a route by a gateway outside of its
 * subnet.
 *
 * For that file, cloud-init writes routes without a device and without the mark `onlink`, so Linux refuses them. The
 * key `gateway4` is no way out: it is deprecated, which cloud-init reports as an error in every other guest, and only
 * recent versions of ifupdown-ng add the mark for it. So this script installs a hook for `ifup`, and runs it once,
 * because the interface may be up already. The hook does nothing when the file no longer names the gateway.
 */

export interface DistantGateway {
  readonly mac: string;
  readonly gateway: string;
}

export function gatewayScript(gateways: readonly DistantGateway[]): string {
  const routes = gateways.map(
    ({ mac, gateway }) => `add_route ${gateway.includes(":") ? "-6" : "-4"} ${gateway} ${mac}`,
  );
  return `#!/bin/sh
[ -f /etc/network/interfaces ] || exit 0
mkdir -p /etc/network/if-up.d
hook=/etc/network/if-up.d/blixard-gateway
cat >$hook <<'END'
#!/bin/sh
add_route() {
  grep -qswF "$2" /etc/network/interfaces /etc/network/interfaces.d/* || return 0
  for link in /sys/class/net/*; do
    # The route exists already when another interface comes up.
    if grep -qsi "$3" "$link/address"; then ip "$1" route add default via "$2" dev "\${link##*/}" onlink 2>/dev/null; fi
  done
  return 0
}
${routes.join("\n")}
END
chmod 755 $hook
$hook
`;
}
