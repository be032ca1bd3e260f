# Publishes to the repository owner's namespace in GitHub's container registry. To use another registry, set the variables
# REGISTRY (such as registry.example.com/team) and REGISTRY_USERNAME, and the secret REGISTRY_PASSWORD.
#
# Releases are for amd64. Once the scheduled workflow's arm64 jobs pass, set the variable RELEASE_ARM64 to true to add arm64.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

concurrency:
  group: release-${{ github.ref }}

jobs:
  tag:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: scripts/packaging/publish check "$GITHUB_REF_NAME"

  test:
    needs: tag
    uses: ./.github/workflows/ci.yml

  build:
    needs: tag
    strategy:
      matrix:
        architecture: ${{ fromJSON(vars.RELEASE_ARM64 == 'true' && '["amd64", "arm64"]' || '["amd64"]') }}
    runs-on: ${{ matrix.architecture == 'arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    timeout-minutes: 120
    container:
      # Debian 12's static libraries need the fewest symbols from after glibc 2.34.
      image: swift:6.3.1-bookworm
      # The package and the image are tested in chroots, which mount /proc.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Let root use the runner's checkout
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run --release
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.architecture }}
          path: dist/
          if-no-files-found: error
          retention-days: 7

  publish:
    needs: [test, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
      packages: write
    env:
      REGISTRY: ${{ vars.REGISTRY || format('ghcr.io/{0}', github.repository_owner) }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          name: amd64
          path: ${{ runner.temp }}/artifacts/amd64
      - if: vars.RELEASE_ARM64 == 'true'
        uses: actions/download-artifact@v7
        with:
          name: arm64
          path: ${{ runner.temp }}/artifacts/arm64
      - run: scripts/packaging/publish prepare "$GITHUB_REF_NAME" "$REGISTRY" "$RUNNER_TEMP/artifacts"
      - run: scripts/packaging/publish push "$GITHUB_REF_NAME" "$REGISTRY"
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          # The workflow's token is never sent to another registry.
          REGISTRY_USERNAME: ${{ !vars.REGISTRY && github.actor || vars.REGISTRY_USERNAME }}
          REGISTRY_PASSWORD: ${{ !vars.REGISTRY && github.token || secrets.REGISTRY_PASSWORD }}
