#!/bin/bash
# Boots a machine that has a working /dev/kvm, on a host that may have none: QEMU emulates AMD's virtualisation (SVM).
# kvm-machine.ts runs this script as root, in a mount namespace of its own, in the directory of a test run.
#
#     kvm-machine.sh KERNEL VIRTIOFSD DIRECTORY...
#
# The machine can read the root file system of the host and each DIRECTORY. It can write only the current directory and
# its own /run. It runs each line of stdin as a shell command, and then prints "@status N". It has no network.
set -eu
kernel=$1 virtiofsd=$2
shift 2

# A mount point below the current directory would be in the way when the run removes it.
mount -t tmpfs none /run
root=/run/root initrd=/run/initrd
mkdir -p $root $initrd/{bin,dev,modules,new}
mount --bind -o ro / $root
for directory; do mount --bind -o ro "$directory" "$root$directory"; done
mount --bind . "$root$PWD"

cp /bin/busybox $initrd/bin/
modprobe --all --set-version "${kernel##*/vmlinuz-}" --show-depends virtio_pci virtiofs kvm_amd vhost_net bridge |
  awk '$1 == "insmod" && !seen[$2]++ { print $2 }' |
  while read -r module; do cp "$module" $initrd/modules/ && echo "${module##*/}"; done >$initrd/order

cat >$initrd/init <<INIT
#!/bin/busybox sh
set -e
/bin/busybox --install -s /bin
for module in \$(cat /order); do insmod /modules/\$module; done
mount -t virtiofs root /new
mount -t proc none /new/proc
mount -t sysfs none /new/sys
mount -t cgroup2 none /new/sys/fs/cgroup
mount -t devtmpfs none /new/dev
# As udev does. If only root could open it, no guest would be confined.
chown 0:104 /new/dev/kvm
chmod 660 /new/dev/kvm
mount -t tmpfs none /new/run
mount --bind /new/dev /dev
ip link set lo up
stty -echo -onlcr
export PATH='$PATH' HOME=/run TMPDIR=/run NO_COLOR=1
echo "@status 0"
while read -r line; do
  status=0
  /bin/chroot /new /usr/bin/env -C '$PWD' /bin/sh -c "\$line" </dev/null || status=\$?
  echo "@status \$status"
done
INIT
chmod +x $initrd/init
(cd $initrd && find . | busybox cpio -o -H newc >/run/initrd.cpio 2>/dev/null)

case $virtiofsd in
*/qemu/virtiofsd) options=(-o source=$root -o cache=always -o sandbox=chroot -o log_level=err) ;;
*) options=(--shared-dir $root --cache always --sandbox chroot --log-level error) ;;
esac
"$virtiofsd" --socket-path=/run/share.sock "${options[@]}" </dev/null &
until [ -S /run/share.sock ]; do
  kill -0 $!
  sleep 0.05
done

# The kernel is told that its TSC has 25 GHz, so its clock is about ten times slower than that of the host. Otherwise
# the emulation on a busy host would make time limits in the machine expire. (With -icount, guests hang in their boot.)
slow_clock="tsc_early_khz=25000000 tsc=reliable clocksource=tsc no_timer_check"
exec qemu-system-x86_64 -nodefaults -no-user-config -display none -no-reboot -serial stdio \
  -M q35,memory-backend=memory -accel tcg -cpu EPYC,+svm,+npt \
  -m 2G -object memory-backend-memfd,id=memory,size=2G,share=on \
  -chardev socket,id=share,path=/run/share.sock -device vhost-user-fs-pci,chardev=share,tag=root \
  -kernel "$kernel" -initrd /run/initrd.cpio \
  -append "console=ttyS0 quiet panic=-1 cryptomgr.notests mitigations=off $slow_clock"
