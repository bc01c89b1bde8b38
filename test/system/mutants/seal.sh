#!/bin/sh
# Makes everything read-only in the present mount namespace, except the directory $1 and the cgroup $2. It hides the
# devices and the sockets of the host. `sealed-site.ts` runs it in each new machine; any failure ends the run.
set -eu
directory=$1 cgroup=$2

# The first process of a machine has its mount namespace. This refuses to change that of the host.
[ "$(readlink /proc/self/ns/mnt)" != "$3" ]

mount -t tmpfs -o mode=755 none /run
mkdir /run/dev /run/dev/shm
for device in null zero full random urandom kvm; do
  [ ! -e "/dev/$device" ] || cp -a "/dev/$device" /run/dev
done
ln -s /proc/self/fd /run/dev/fd
mount --bind /run/dev /dev
mount --bind /proc/sys /proc/sys
mount --bind "$directory" "$directory"
mount --bind "$cgroup" "$cgroup"

findmnt --list --noheadings --output TARGET | while read -r target; do
  case "$target" in
    # What lay below these is hidden.
    /run | /run/* | /dev | /dev/* | /proc | "$directory" | "$cgroup") ;;
    *) mount -o remount,bind,ro "$target" ;;
  esac
done
