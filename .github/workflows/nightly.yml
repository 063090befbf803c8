name: Long tests

# These tests find more the longer they run. CI runs them for seconds.
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

env:
  # The files for incremental builds would take three quarters of `target`.
  CARGO_INCREMENTAL: 0

jobs:
  # All the checks of a release. They are split up because GitHub ends a job after six hours.
  release-check:
    strategy:
      fail-fast: false
      matrix:
        steps: [nightly, advisories, examples, platforms, beside]
    runs-on: ubuntu-latest
    container:
      image: rust:1-bookworm
      options: --init --privileged
    timeout-minutes: 350
    steps:
      - uses: actions/checkout@v6
        with:
          # The earlier releases are built from git.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: git config --global --add safe.directory '*'
      - run: tools/release-check.sh ${{ matrix.steps }}
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: ${{ matrix.steps }}
          path: target/release-check/logs

  long:
    runs-on: ubuntu-latest
    container:
      image: rust:1-bookworm
      options: --init --privileged
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: ./test --install
      # It prints its first seed, and each seed that breaks a rule.
      - name: Simulated processes
        run: cargo test --locked -p leasehold-contract --test suite simulated_processes -- --nocapture
        env:
          LEASEHOLD_SIMULATION_SECONDS: 900
      - name: Simulated quorums
        run: cargo test --locked -p leasehold-core 'quorum::'
        env:
          LEASEHOLD_QUORUM_SEEDS: 1000000
      # Without PROPTEST_RNG_SEED, each run draws a new seed.
      - name: Properties with new seeds
        run: cargo test --locked --workspace --all-features --lib --bins
        env:
          PROPTEST_CASES: 5000
      - name: Garbage from outside
        run: cargo test --locked --workspace --all-features -- can_be_read gets_an_answer
        env:
          PROPTEST_CASES: 50000
