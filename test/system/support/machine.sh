# Boots systemd with the system directories of this machine, in namespaces of its own. What it writes goes to DIRECTORY.
#
#     sh machine.sh start DIRECTORY NAME
#
# The machine ends with stdin. The next one with this DIRECTORY begins with its files.
set -e
role=$1 files=$2 name=$3
case $role in
start)
  cgroups=$(findmnt -n -o TARGET -t cgroup2 | head -n 1)
  cgroup=$cgroups/blixard-machine-$$
  mkdir "$cgroup"
  (
    sh -c 'echo $PPID' >"$cgroup/cgroup.procs"
    exec unshare --mount --propagation private --pid --fork --kill-child --uts --ipc --cgroup sh "$0" boot "$files" "$name"
  ) &
  cat >/dev/null
  kill -KILL $! 2>/dev/null || true
  # The kernel removes a process from its group some moments after its end.
  until find "$cgroup" -depth -type d -exec rmdir {} + 2>/dev/null; do sleep 0.02; done
  ;;
boot)
  # This procfs is the one of the parent, so it shows the process id there.
  read -r pid _ </proc/self/stat
  hostname "$name"
  root=$files/root
  mkdir -p "$root"
  mount -t tmpfs tmpfs "$root"
  for top in usr etc var; do
    mkdir -p "$files/$top" "$files/work/$top" "$root/$top"
    mount -t overlay overlay -o "lowerdir=/$top,upperdir=$files/$top,workdir=$files/work/$top" "$root/$top"
  done
  for link in bin sbin lib lib32 lib64 libx32; do [ ! -h "/$link" ] || cp -P "/$link" "$root"; done
  cd "$root"
  mkdir boot dev proc root run sys tmp old
  chmod 1777 tmp
  mount --bind /boot boot
  mount -t proc proc proc
  # Settings of the kernel are those of the machine outside.
  mount --bind proc/sys proc/sys
  mount -o remount,bind,ro proc/sys
  mount -t sysfs -o ro sysfs sys
  mount -t cgroup2 cgroup2 sys/fs/cgroup
  mount -t tmpfs -o mode=755 tmpfs dev
  mkdir dev/net dev/pts dev/shm
  for device in null zero full random urandom tty kvm net/tun; do
    [ -e "/dev/$device" ] || continue
    touch "dev/$device"
    mount --bind "/dev/$device" "dev/$device"
  done
  mount -t devpts -o newinstance,ptmxmode=666,mode=620 devpts dev/pts
  mount -t tmpfs tmpfs dev/shm
  ln -s pts/ptmx dev/ptmx
  ln -s /proc/self/fd dev/fd
  # The services of the machine outside do not start here.
  [ -e "$files/etc/hostname" ] || rm -rf etc/systemd/system/*
  for unit in getty.target timers.target systemd-logind.service systemd-modules-load.service; do
    ln -sf /dev/null "etc/systemd/system/$unit"
  done
  echo "$name" >etc/hostname
  pivot_root . old
  echo "$pid" >"old$files/pid"
  umount -l old
  rmdir old
  # Without this capability, a reboot is only the end of systemd.
  exec setpriv --bounding-set -sys_boot \
    env -i container=blixard PATH=/usr/sbin:/usr/bin:/sbin:/bin /lib/systemd/systemd --unit=multi-user.target
  ;;
esac
