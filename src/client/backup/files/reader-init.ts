/**
 * The init program of the guest that reads a backup: a script for busybox. It runs only inside the VM.
 *
 * The host sends a line with a random marker, and a command in base64. The guest answers with the command's output,
 * the marker, its exit status, a blank, its error messages, and the marker again. No file contains the marker, and the
 * status follows the last byte on the same port. So the host cannot take a cut output for a whole one.
 */

/** The statuses by which the commands below name a cause. */
export const guestStatus = { notMounted: 101, missing: 102, outside: 103 } as const;

export const readerInit = `#!/bin/sh
/bin/busybox --install -s /bin
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
exec </dev/null >/dev/console 2>&1
for module in $(cat /lib/modules/order); do insmod /lib/modules/$module.ko; done
mkdir -p /run/lock /etc/lvm
echo 'activation { udev_sync = 0 udev_rules = 0 monitoring = 0 } backup { backup = 0 archive = 0 }
  devices { obtain_device_list_from_udev = 0 use_devicesfile = 0 }' >/etc/lvm/lvm.conf

# Each line of the output: kind/device/disk/partition/sectors/type/uuid/member/label, or lv/group/name/type/minor/bytes.
describe() {
  if [ -x /tools/lvm ]; then
    /tools/lvm vgchange --activate y --ignoreactivationskip >&2
    /tools/lvm lvs --noheadings --separator / --units b --nosuffix \\
      -o vg_name,lv_name,segtype,lv_kernel_minor,lv_size | sed 's,^ *,lv/,' | uniq
  fi
  for path in /sys/class/block/vd* /sys/class/block/dm-*; do
    [ -e $path ] || continue
    device=\${path##*/}
    /tools/blkid -p -o udev /dev/$device >/tmp/probe
    tag() { sed -n "s/^ID_FS_$1=//p" /tmp/probe; }
    disk=$(cat $path/serial $path/../serial 2>/dev/null)
    echo "device/$device/$disk/$(cat $path/partition 2>/dev/null)/$(cat $path/size)/$(tag TYPE)/$(tag UUID)/$(tag UUID_SUB)/$(tag LABEL_ENC)"
  done
}

# open DEVICE TYPE OPTIONS. The disks are writable overlays, so the kernel replays the journal.
open() {
  cd /
  umount /mnt 2>/dev/null
  dmesg -c >/dev/null
  if [ $2 = ntfs ]; then /tools/ntfs-3g -o $3 /dev/$1 /mnt >&2; else mount -t $2 -o $3 /dev/$1 /mnt; fi && return
  dmesg | sed 's/^[^]]*] //' | tail -n 2 >&2
  exit ${guestStatus.notMounted}
}

# enter DIRECTORY NAME. An absolute link would lead into the files of this guest.
enter() {
  cd -P "/mnt/$1" 2>/dev/null || exit ${guestStatus.missing}
  case $(pwd -P)/ in /mnt/*) ;; *) exit ${guestStatus.outside} ;; esac
  [ -e "./$2" ] || [ -L "./$2" ] || exit ${guestStatus.missing}
}

# No name contains a slash, so that ends each entry.
entry() { stat -c '%f %u %g %s %Y %n/' "$@"; }

list() {
  enter "$1" "$2"
  : >/tmp/problems
  if [ -L "./$2" ] || [ ! -d "./$2" ]; then entry "./$2"; return; fi
  cd "./$2" || return
  /tools/find . -mindepth 1 -maxdepth 1 -print0 2>/tmp/problems | xargs -0 -r stat -c '%f %u %g %s %Y %n/' 2>>/tmp/problems
  true
}

fstab() { [ -L /mnt/etc ] || [ -L /mnt/etc/fstab ] || head -c 65536 /mnt/etc/fstab 2>/dev/null; true; }

# find would take such a name for a part of its expression.
start() { case $1 in [-\\(!,\\)]*) start=./$1 ;; *) start=$1 ;; esac; }

# Prints the bytes of all holes, and the file with the most.
holes() {
  enter "$1" "$2"; start "$2"
  /tools/find "$start" -type f -printf '%s %b %p\\0' 2>/dev/null | tr '\\n\\0' '?\\n' | awk '
    { hole = $1 - 512 * $2; if (hole > 0) all += hole; if (hole > most) { most = hole; sub(/^[^ ]* [^ ]* /, ""); name = $0 } }
    END { printf "%.0f %s", all, name }'
}

# pack DIRECTORY NAME [--sparse]. An entry that cannot be read is a line in /tmp/problems, and the archive stays valid.
# ntfs-3g shows a file of OneDrive, or one that Windows has compacted, as a link to its complaint.
pack() {
  enter "$1" "$2"; start "$2"
  [ -L "./$2" ] && echo "it is a symbolic link to $(readlink "./$2"), and the archive has only this link" >&2
  : >/tmp/problems; rm -f /tmp/index; mkfifo /tmp/index
  wc -l </tmp/index >/tmp/count &
  /tools/find "$start" -type l -lname 'unsupported reparse *' \\
    -fprintf /tmp/reparse 'reparse: %p: only Windows can read it (%l)\\n' -o ! -type s -print0 2>>/tmp/problems |
    /tools/tar --create --file - --blocking-factor 128 --format posix --numeric-owner $3 --acls --xattrs \\
      --xattrs-include '*' --verbose --index-file /tmp/index --no-recursion --null --files-from - 2>>/tmp/problems
  status=$?
  wait
  cat /tmp/reparse >>/tmp/problems
  [ $status -le 1 ] || { [ $status = 2 ] && grep -q 'due to previous errors$' /tmp/problems; } && return
  tail -n 3 /tmp/problems >&2
  return $status
}

until port=$(ls /dev/vport* 2>/dev/null); do usleep 10000; done
exec 3<>$port
while read -r marker command <&3; do
  (eval "$(echo $command | base64 -d)") >&3 2>/tmp/errors 3>&-
  printf '%s%s %s%s' $marker $? "$(tail -c 2000 /tmp/errors)" $marker >&3
done
poweroff -f
`;
