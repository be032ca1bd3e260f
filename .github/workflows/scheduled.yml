# The checks that take too long for every push.
name: Scheduled

on:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: scheduled-${{ github.ref }}

jobs:
  check:
    strategy:
      fail-fast: false
      matrix:
        check: [sanitize, fuzz, arm64, arm64-release]
        include:
          - {check: long, part: simulation}
          - {check: long, part: guarantees}
          - {check: long, part: acceptance}
          - {check: long, part: modules}
          - {check: long, part: end-to-end}
          # The tests of kubeadm hosts use only the newest etcd that is installed.
          - {check: long, part: end-to-end, etcd: "3.6"}
    runs-on: ${{ startsWith(matrix.check, 'arm64') && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    timeout-minutes: 360
    container:
      image: swift:6.3.1-bookworm
      # Tests create network and mount namespaces, and leave orphaned members for an init process to reap.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Let root use the runner's checkout
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # The other checks compile the dependencies with their own flags.
      - if: matrix.check == 'long'
        uses: ./.github/actions/cache
      # With it, scripts/setup fetches helm, kube-apiserver and kube-controller-manager.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: scripts/setup python3
      - if: matrix.check == 'long' || matrix.check == 'arm64'
        uses: ./.github/actions/etcd
        with:
          versions: ${{ matrix.etcd || '3.6 3.7' }}
      - name: Require Helm, whose tests would otherwise be skipped
        if: matrix.check == 'long' || matrix.check == 'arm64'
        run: .tools/bin/helm version

      - if: matrix.check == 'long'
        run: |
          scripts/support/dependency-cache restore
          scripts/test --long --part ${{ matrix.part }}

      - if: matrix.check == 'arm64'
        run: .ci/run
      - if: matrix.check == 'arm64-release'
        run: .ci/run --release
      - if: matrix.check == 'sanitize'
        run: scripts/checks/sanitize

      - name: Continue with the last run's corpus
        if: matrix.check == 'fuzz'
        uses: actions/cache@v5
        with:
          path: Fuzz/.build/corpus
          key: fuzz-corpus-${{ github.run_id }}
          restore-keys: fuzz-corpus-
      - if: matrix.check == 'fuzz'
        run: scripts/checks/fuzz all 300
      - if: failure() && matrix.check == 'fuzz'
        uses: actions/upload-artifact@v6
        with:
          name: failing-inputs
          path: Fuzz/Corpus/
