#!/bin/bash
# Configures a network as the first boot of a cloud image does, and prints its routes to the world. It must run in new
# network, mount and process namespaces, in a directory with the file `network-config`, and any boot hooks as `hook-*`.
# PYTHONPATH must lead to cloud-init.
#
#   seeded-guest.sh GUEST-PROGRAMS RENDERER DISTRIBUTION MAC DESTINATION...
set -eu
guest=$1 renderer=$2 distribution=$3 mac=$4
for directory in /run /var/lib /var/log; do mount -t tmpfs none $directory; done
mkdir /run/upper /run/work
mount -t overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work none /etc
rm -rf /etc/network /etc/netplan /etc/NetworkManager /etc/systemd/network
# With a read-only /sys, as in a container, no program waits for udev.
mount -t sysfs -o ro none /sys

ip link set lo up
ip link add eth0 address "$mac" type veth peer name far
ip netns add router
ip link set far netns router
ip -n router link set far up
ip -n router address add 10.0.2.2/24 dev far
ip netns exec router dnsmasq --conf-file=/dev/null --port=0 --no-ping --leasefile-ro --dhcp-range=10.0.2.15,10.0.2.15

hooks() { for hook in hook-*; do [ ! -e "$hook" ] || sh "$hook"; done; }
/usr/bin/python3 -B -m cloudinit.cmd.devel.net_convert \
  --network-data network-config --kind yaml --directory / --distro "$distribution" --output-kind "$renderer" --mac "eth0,$mac" >&2

case $renderer in
netplan)
  "$guest/usr/libexec/netplan/generate"
  # Unlike the card of a guest, a veth has no permanent address.
  sed -i 's/^PermanentMACAddress=/MACAddress=/' /run/systemd/network/*.network
  mkdir -p /run/systemd/netif && chown systemd-network /run/systemd/netif
  chmod -R a+rX /run/systemd/network
  /lib/systemd/systemd-networkd >&2 &
  hooks
  ;;
network-manager)
  mkdir -p /run/dbus /etc/dbus-1/system.d
  cp "$guest/usr/share/dbus-1/system.d/org.freedesktop.NetworkManager.conf" /etc/dbus-1/system.d/
  dbus-daemon --system
  printf '[main]\ndns=none\nauth-polkit=false\nno-auto-default=*\n' >/etc/NetworkManager/NetworkManager.conf
  "$guest/usr/sbin/NetworkManager" --debug >&2 &
  hooks
  ;;
eni)
  # Alpine has the tools of BusyBox.
  mkdir -p /run/bin /etc/udhcpc
  for tool in route udhcpc; do ln -s /bin/busybox /run/bin/$tool; done
  export PATH=$PATH:/run/bin
  cat >/etc/udhcpc/default.script <<'END'
#!/bin/sh
[ "$1" != bound ] || { ip address add "$ip/$mask" dev "$interface" && ip route add default via "$router"; }
END
  chmod +x /etc/udhcpc/default.script
  mkdir /run/executors && cp -a "$guest"/usr/libexec/ifupdown-ng/* /run/executors/
  printf '#!/bin/sh\n[ "$PHASE" != up ] || /run/bin/udhcpc -n -q -i "$IFACE"\n' >/run/executors/dhcp
  [ -z "${HOOKS_FIRST:-}" ] || hooks
  "$(ls "$guest"/{,usr/}sbin/ifup 2>/dev/null | head -n 1)" --auto --executor-path /run/executors >&2
  [ -n "${HOOKS_FIRST:-}" ] || hooks
  ;;
esac

for destination in "${@:5}"; do
  for _ in $(seq 600); do ip route get "$destination" 2>/dev/null | grep -o 'via [^ ]* dev [^ ]*' && break || sleep 0.1; done
done
