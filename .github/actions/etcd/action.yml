name: Install etcd releases
description: Downloads etcd's own builds of the versions that Debian lacks, and sets QUORATE_ETCD_36 and QUORATE_ETCD_37.

inputs:
  versions:
    description: Minor versions, separated by spaces.
    default: "3.6 3.7"

runs:
  using: composite
  steps:
    - shell: bash
      env:
        VERSIONS: ${{ inputs.versions }}
      run: |
        # The releases that native members report, and whose responses they must match.
        declare -A releases=([3.6]=3.6.14 [3.7]=3.7.1)
        scripts/setup --without-etcd curl
        architecture=$(scripts/support/architecture)
        cd "$RUNNER_TEMP"
        for version in $VERSIONS; do
          release=${releases[$version]}
          name=etcd-v$release-linux-$architecture
          url=https://github.com/etcd-io/etcd/releases/download/v$release
          curl --fail --silent --show-error --location --remote-name-all "$url/$name.tar.gz" "$url/SHA256SUMS"
          grep -F "$name.tar.gz" SHA256SUMS | sha256sum --check
          tar --no-same-owner -xzf "$name.tar.gz"
          # The tests would skip a version that does not run.
          "$name/etcd" --version | grep -Fx "etcd Version: $release"
          echo "QUORATE_ETCD_${version/./}=$PWD/$name" >>"$GITHUB_ENV"
        done
