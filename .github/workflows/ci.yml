name: CI

on:
  push:
    branches: ["**"]
  pull_request:
  # For tags, the release workflow calls this one.
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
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
      - uses: ./.github/actions/cache
      # With it, scripts/setup fetches helm, kube-apiserver and kube-controller-manager.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: ./.github/actions/etcd
      - run: .ci/run
