#!/usr/bin/env bash
# Installs the package as npm does without the registry's copy of it: from its archive into a project, globally with a prefix, and without sqlite3; and from a
# Git repository, where npm builds it. Each installation is used outside the checkout. They run at once, which also shows that demos can run side by side.
# The native part of sqlite3 is taken from the checkout, since compiling it takes minutes. Two ways are offered a binary that cannot be loaded,
# as on a machine with an older C library, and must compile it.
#
#   test/installations.sh [WAY...]    only these ways; by default all
set -eu -o pipefail
all_ways=(project global without-sqlite unfit-binary fresh-clone git git-global)
[ $# -gt 0 ] || set -- "${all_ways[@]}"
for way; do
  [[ " ${all_ways[*]} " = *" $way "* ]] || { echo "error: there is no way $way; choose from ${all_ways[*]}" >&2 && exit 2; }
done
checkout=$(cd "$(dirname "$0")/.." && pwd)
place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT
export npm_config_audit=false npm_config_fund=false npm_config_update_notifier=false

offer_sqlite_binary() {
  local sqlite=$checkout/node_modules/sqlite3 name
  name=$(cd "$sqlite" && node -p '
    const { name, version } = require("./package.json");
    const { getBestNapiBuildVersion } = require("napi-build-utils");
    `${name}-v${version}-napi-v${getBestNapiBuildVersion()}-${process.platform}-${process.arch}.tar.gz`')
  mkdir -p "$place/binaries" "$place/unfit/build/Release"
  echo "needs a newer C library" >"$place/unfit/build/Release/node_sqlite3.node"
  tar -C "$place/unfit" -czf "$place/unfit/$name" build/Release/node_sqlite3.node
  tar -C "$sqlite" -czf "$place/binaries/$name" build/Release/node_sqlite3.node
  export npm_config_sqlite3_local_prebuilds=$place/binaries
}

# Without optimisation, the compiler needs a fraction of the time.
offer_unfit_binary() { export npm_config_sqlite3_local_prebuilds=$place/unfit CFLAGS=-O0 CXXFLAGS=-O0; }

# A Git repository of the files as they are now, whoever owns the checkout and whether or not it is a repository itself.
make_repository() {
  mkdir "$place/repository" && cd "$place/repository"
  tar -C "$checkout" --exclude=./node_modules --exclude=./dist --exclude=./.git -cf - . | tar --no-same-owner -xf -
  git init -q && git add -A
  git -c user.name=test -c user.email=test@example.org commit -q -m 'The files of the checkout'
}

# Fails where a package would run a script that may need more than the registry.
check_scripts() {
  node -e '
    const { packages } = JSON.parse(require("fs").readFileSync("node_modules/.package-lock.json", "utf8"));
    const scripts = Object.keys(packages).filter((path) => packages[path].hasInstallScript).map((path) => path.split("node_modules/").at(-1));
    const others = scripts.filter((name) => !["blixard", "sqlite3", "protobufjs"].includes(name));
    if (others.length > 0) throw new Error(`these packages run scripts when they are installed: ${others}`);'
}

# OpenTofu has only a mirror to install from, so it contacts nobody. blixard is not in the path.
use_provider() (
  command -v tofu >/dev/null || { echo "tofu is not installed: the provider is not used" && exit; }
  mkdir provider && cd provider
  export XDG_CONFIG_HOME=$PWD/config CHECKPOINT_DISABLE=1 TF_CLI_CONFIG_FILE=$PWD/mirror.tfrc
  printf '%s\n' 'provider_installation {' 'filesystem_mirror {' "path = \"$PWD/mirror\"" '}' '}' >mirror.tfrc
  printf '%s\n' 'terraform {' 'required_providers {' 'blixard = { source = "blixard.internal/blixard/blixard" }' '}' '}' \
    'resource "blixard_vm" "web" { name = "web" }' >main.tf
  "$1" provider install --directory mirror
  tofu init
  tofu validate
)

use_without_daemon() {
  local blixard=$1
  "$blixard" --version | grep -E ' (commit [0-9a-f]{7}|built outside of git)'
  "$blixard" verify "$checkout/traces/accepted/leader-killed"
  # The reports contain their scripts, although an installation has no bundler.
  "$blixard" verify "$checkout/test/samples/rejected/leader-without-votes" --html finding.html >/dev/null 2>&1 || test $? = 8
  grep -q 'Why it does not fit' finding.html
  echo '{"process":0,"f":"write","value":1,"start":1,"end":2}' >history.jsonl
  "$blixard" verify --history history.jsonl --html history.html
  grep -q 'The end of the order' history.html
  printf '%s\n' '---- MODULE Counter ----' 'EXTENDS Naturals' 'VARIABLE n' 'Init == n = 0' "Next == n' = (n + 1) % 3" 'Small == n < 3' '====' >Counter.tla
  printf '%s\n' 'INIT Init' 'NEXT Next' 'INVARIANT Small' >Counter.cfg
  "$blixard" model Counter.tla --workers 1
  use_provider "$blixard"
  local page
  page=$(dirname "$(readlink -f "$blixard")")/../dist/web/page
  ls "$page"/{page.html,page.js,chunk.js,cluster.js,blixard.css,console.js,screen.js} >/dev/null
  grep -q 'Mozilla Public License' "$page/LICENSES.txt"
}

use() {
  use_without_daemon "$1"
  "$1" demo
}

# A program of the project imports the client, is checked against its types, and writes to a daemon of this installation.
use_client() (
  BLIXARD_ADDR=127.0.0.1:$(node -e 'const s = net.createServer().listen(0, "127.0.0.1", () => { console.log(`${s.address().port}`); s.close(); })')
  export BLIXARD_ADDR
  printf '%s\n' 'import { connect } from "blixard";' 'const client = await connect();' \
    'await client.session().put("/colour", "blue");' \
    'console.log((await client.kv.get({ key: "/colour" })).item?.value);' 'client.close();' | tee client.mts >client.mjs
  "$checkout/node_modules/.bin/tsc" --strict --noEmit --module nodenext client.mts
  node_modules/.bin/blixard node start --id n1 --listen "$BLIXARD_ADDR" --data-dir "$PWD/n1" --daemon
  trap 'node_modules/.bin/blixard node stop' EXIT
  node_modules/.bin/blixard cluster init
  test "$(node client.mjs)" = blue
)

in_project() {
  npm init -y >/dev/null
  npm pkg set --json allowScripts.sqlite3=true
  npm install --allow-git=root "$1"
  check_scripts
  use_client
  use "$PWD/node_modules/.bin/blixard"
}

with_unfit_binary() {
  offer_unfit_binary
  in_project "$1"
}

# `npm pack` is the first command in this clone. It needs no sqlite3; bin/setup.js does.
in_fresh_clone() {
  offer_unfit_binary
  git clone -q "$place/repository" clone
  tar -xzf "clone/$(cd clone && npm pack --silent | tail -1)"
  cmp package/dist/commands.cjs clone/dist/commands.cjs
  test ! -e clone/node_modules/sqlite3/build
  node clone/bin/setup.js 2>&1 | tee setup.log
  grep -q 'its C and C++ sources are compiled' setup.log
  use "$PWD/clone/bin/blixard.js"
}

# Users may have a newer Node than the one that made the package and its code caches.
use_newest_node() {
  if command -v micromamba >/dev/null && micromamba create -q -y -p "$place/node" -c conda-forge nodejs >/dev/null; then
    PATH=$place/node/bin:$PATH
  else
    echo "a newer Node cannot be installed: this way is tested with $(node --version)"
  fi
}

globally() {
  use_newest_node
  npm install -g --allow-scripts=sqlite3 --prefix "$PWD/prefix" "$1"
  use "$PWD/prefix/bin/blixard"
  echo "with Node $(node --version)"
}

# The command of the manual, with the repository of this test.
globally_from_git() {
  local shown
  shown=$(sed -n 's|^\$ \(npm install -g .*\)git+file://.*|\1|p' "$checkout/docs/how-to/setup.md")
  ${shown:?the manual names no way to install from Git} --prefix "$PWD/prefix" "git+file://$place/repository"
  use "$PWD/prefix/bin/blixard"
}

# What is left where sqlite3 can be neither downloaded nor compiled: all but daemons, which say what is missing.
without_sqlite() {
  npm init -y >/dev/null
  npm install --omit=optional "$1"
  use_without_daemon "$PWD/node_modules/.bin/blixard"
  if TMPDIR=$PWD node_modules/.bin/blixard demo 2>error; then echo "a daemon runs without sqlite3" && return 1; fi
  grep 'Install a C++ compiler' error
}

# Runs one way in a directory and a process of its own; what it prints is shown when it ends.
declare -A ways
start() {
  local name=$1
  shift
  mkdir "$place/$name"
  (cd "$place/$name" && "$@") >"$place/$name.log" 2>&1 &
  ways[$name]=$!
}

offer_sqlite_binary
archive=$place/$(cd "$checkout" && npm pack --silent --pack-destination "$place" | tail -1)
for way; do
  case $way in fresh-clone | git | git-global) [ -d "$place/repository" ] || (make_repository) ;; esac
  case $way in
    project) start project in_project "$archive" ;;
    global) start global globally "$archive" ;;
    without-sqlite) start without-sqlite without_sqlite "$archive" ;;
    unfit-binary) start unfit-binary with_unfit_binary "$archive" ;;
    fresh-clone) start fresh-clone in_fresh_clone ;;
    git) start git in_project "git+file://$place/repository" ;;
    git-global) start git-global globally_from_git ;;
  esac
done
failed=0
for name in "${!ways[@]}"; do
  if wait "${ways[$name]}"; then echo "$name: $(tail -1 "$place/$name.log")"; else
    failed=1
    echo "$name: failed" && cat "$place/$name.log"
  fi
done
exit $failed
