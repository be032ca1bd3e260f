name: Cache dependencies
description: Keeps the files of scripts/support/dependency-cache and scripts/setup between runs.

runs:
  using: composite
  steps:
    - id: key
      shell: bash
      run: |
        echo "dependencies=$(scripts/support/dependency-cache key)" >>"$GITHUB_OUTPUT"
        echo "month=$(date -u +%Y-%m)" >>"$GITHUB_OUTPUT"
    # The cache action picks its format by whether zstd is present. scripts/setup installs it later, so without this step an
    # entry would be looked up in one format and saved in another.
    - shell: bash
      run: scripts/setup --without-etcd zstd
    - uses: actions/cache@v5
      with:
        path: ~/.cache/quorate
        key: dependencies-${{ runner.arch }}-${{ steps.key.outputs.dependencies }}
    # Renewed monthly, to follow Debian's etcd 3.5.
    - uses: actions/cache@v5
      with:
        path: .tools
        key: tools-${{ runner.arch }}-${{ steps.key.outputs.month }}-${{ hashFiles('scripts/setup') }}
