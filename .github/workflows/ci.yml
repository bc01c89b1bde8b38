# Runs the core for a pull request, and otherwise the core and all parts of test/parts.json side by side.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      parts: ${{ steps.table.outputs.parts }}
    steps:
      - uses: actions/checkout@v4
      - id: table
        run: |
          if [ "$GITHUB_EVENT_NAME" = pull_request ]; then
            parts='["core"]'
          else
            parts=$(node -p 'JSON.stringify(Object.keys(require("./test/parts.json")))')
          fi
          echo "parts=$parts" >>"$GITHUB_OUTPUT"

  part:
    needs: list
    name: ${{ matrix.part }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    # .ci/install needs Debian. Tests make network namespaces, loop devices and mounts.
    container:
      image: node:26-bookworm
      options: --privileged --init --shm-size 8g
    steps:
      # The tests of upgrades build former releases from the history.
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      # The checkout belongs to the user of the runner, and the container runs as root.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: .ci/run --part "$PART"
        env:
          PART: ${{ matrix.part }}
