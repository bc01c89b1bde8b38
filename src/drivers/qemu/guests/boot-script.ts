/**
 * The script that cloud-init runs early in each boot of a clone or a restored VM.
 *
 * A copied disk describes another machine. Its network configuration names the MAC addresses of the original, and its
 * `/etc/machine-id` is what systemd sends to a DHCP server. The script compares both with what the VM should have,
 * corrects them, and reboots once, because systemd has read the old ID already. It notes each correction in a file
 * before the reboot. So later boots do nothing, and what the owner changes in the guest stays. If the guest crashes
 * before the note is on the disk, the next boot repeats the correction with the same values.
 */

export interface Corrections {
  /** The MAC addresses for which the original has configured its network, and those that this VM has. */
  readonly macs?: { readonly before: readonly string[]; readonly now: readonly string[] } | undefined;
  readonly machineId?: string | undefined;
  /** The network configuration to use as soon as the guest has its own machine ID. */
  readonly laterNetwork?: object | undefined;
}

/**
 * With this line in its configuration, cloud-init configures the network once more, and nothing else.
 *
 * It cannot simply be in the seed. cloud-init configures the network before it reads user data and vendor data, so the
 * first boot would have no network, and all later ones would overwrite changes in the guest.
 */
const networkRenewal = "echo 'updates: {network: {when: [boot]}}' >$renewal";

export function bootScript({ macs, machineId, laterNetwork }: Corrections): string {
  return `#!/bin/sh
set -e
renewal=/etc/cloud/cloud.cfg.d/99-blixard-network.cfg
rm -f $renewal
why=
${macs === undefined ? "" : macCorrection(macs)}
${machineId === undefined ? "" : machineIdCorrection(machineId, laterNetwork)}
[ -n "$why" ] || exit 0
sync
echo "blixard: $why" >/dev/console || true
systemctl --no-block reboot || reboot
# The shutdown must not interrupt the modules that follow.
sleep 60
`;
}

function macCorrection({ before, now }: NonNullable<Corrections["macs"]>): string {
  return `instance=/var/lib/cloud/instance
macs='${now.join(" ")}'
if [ "$(cat $instance/blixard-macs 2>/dev/null || echo '${before.join(" ")}')" != "$macs" ]; then
  # If no module has run yet, this is the first boot, which has configured the network.
  if ls $instance/sem/config_* >/dev/null 2>&1; then
    ${networkRenewal}
    why='the MAC addresses have changed; rebooting to configure the network'
  fi
  echo "$macs" >$instance/blixard-macs
fi`;
}

function machineIdCorrection(machineId: string, laterNetwork: object | undefined): string {
  const network = `${networkRenewal}
  cat >>$renewal <<'END'
network: ${JSON.stringify(laterNetwork)}
END`;
  return `id=${machineId}
if [ -e /etc/machine-id ] && [ "$(cat /var/lib/cloud/blixard-machine-id 2>/dev/null)" != $id ]; then
  # If the file was empty, systemd has mounted a temporary ID over it.
  umount /etc/machine-id 2>/dev/null || true
  echo $id >/etc/machine-id
  [ ! -f /var/lib/dbus/machine-id ] || echo $id >/var/lib/dbus/machine-id
  ${laterNetwork === undefined ? "" : network}
  sync
  echo $id >/var/lib/cloud/blixard-machine-id
  # Otherwise the shutdown could release the DHCP lease of the original.
  for link in /sys/class/net/*/device; do
    link=\${link%/device}
    ip link set dev "\${link##*/}" down 2>/dev/null || true
  done
  why='this VM is a copy; rebooting with a machine ID of its own'
fi`;
}
