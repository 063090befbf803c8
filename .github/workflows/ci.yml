name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # As a newcomer runs it: an ordinary user, in an ordinary container.
  short:
    runs-on: ubuntu-latest
    container: rust:1-bookworm
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: ./test --quick --install
      - run: useradd --create-home tester && chown -R tester . "$CARGO_HOME"
      - run: setpriv --reuid=tester --regid=tester --clear-groups env HOME=/home/tester ./test

  all:
    runs-on: ubuntu-latest
    # ./test --all installs the servers from Debian's packages, which takes root. Some tests
    # make namespaces and mounts, which Docker forbids without this option (moby/moby#43086).
    container:
      image: rust:1-bookworm
      options: --privileged
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          # The checks of upgrades read the commits of the releases.
          fetch-depth: 0
      - uses: actions/cache@v4
        with:
          path: |
            /usr/local/cargo/registry
            target
          key: ${{ runner.os }}-${{ hashFiles('Cargo.lock') }}
          restore-keys: ${{ runner.os }}-
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: .ci/run --advisories
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: dashboard
          path: target/tmp/*.png
