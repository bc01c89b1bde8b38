#!/usr/bin/env bash
# Runs in the root `newest` (.ci/root --newest): system tests that together use every part of QEMU and Ceph that blixard
# needs. Arguments for Vitest replace them. A skipped test or a deprecation without a listed reason is a failure.
set -eu -o pipefail
tests=(
  test/unit/drivers/qemu/qemu-description.test.ts
  test/unit/drivers/qemu/links/nbd-process.test.ts
  test/system/drivers/replica-link.test.ts
  test/system/vms/other-qemus.test.ts      # machine types, shared folders
  test/system/vms/pc.test.ts               # UEFI, TPM, a replica, live migrations with it, failover
  test/system/failover/migration.test.ts        # cold migrations, and live ones that send the disks
  test/system/backups/vm-backup.test.ts        # backups and snapshots of running VMs
  test/system/disks/rollbacks.test.ts        # snapshots
  test/system/drivers/ceph-qemu.test.ts
  test/system/ceph/ceph-guests.test.ts      # failover and migrations on Ceph
  test/system/networks/bridge.test.ts           # bridges and the user network
  test/system/networks/networks.test.ts         # private networks
)
[ $# -eq 0 ] || tests=("$@")

log=/var/log/qemu-warnings
[ -d /usr/real ] || { echo "error: this script belongs in a root. Run .ci/root --newest." >&2 && exit 1; }
for program in /usr/bin/qemu-{system-x86_64,nbd,img} /usr/libexec/virtiofsd; do
  install test/newest/program-wrapper.sh "$program"
done
install -m 666 /dev/null $log
export BLIXARD_SKIP_LOG=/tmp/skips.jsonl
rm -f $BLIXARD_SKIP_LOG
echo "Node.js $(node --version); $(qemu-img --version | sed -n 1p); $(ceph --version)"

node bin/setup.js
failed=0
npx --no-install vitest run "${tests[@]}" || failed=1
npx --no-install tsx test/skips/skip-log.ts $BLIXARD_SKIP_LOG || failed=1
npx --no-install tsx test/newest/deprecations.ts $log || failed=1
exit $failed
