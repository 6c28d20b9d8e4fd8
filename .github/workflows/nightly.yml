# Everything that `npm run suite -- all` runs after `npm test`. Each script has a machine of its own.
name: nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

env:
  CI: 'true'
  # The checkout belongs to the runner's user, and git refuses it to the container's root otherwise.
  GIT_CONFIG_COUNT: '1'
  GIT_CONFIG_KEY_0: safe.directory
  GIT_CONFIG_VALUE_0: '*'

jobs:
  suite:
    name: ${{ matrix.group }}
    strategy:
      fail-fast: false
      matrix:
        group: [faults, ecosystem, packaging, search]
    timeout-minutes: 350
    runs-on: ubuntu-latest
    # No test may be skipped, so the tests need Debian's packages, and root with mounts and network namespaces.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # The upgrade tests build earlier releases from the history.
          persist-credentials: false
      # The suites use it to install programs that Debian lacks, such as SeaweedFS and Kubernetes.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: npm ci
      - run: npm run suite -- ${{ matrix.group }}
      - if: always() && matrix.group == 'search'
        uses: actions/upload-artifact@v7
        with:
          name: search
          path: .verify/search
          include-hidden-files: true
