# Everything that `npm run test:all` runs after `npm test`. Each script has a machine of its own.
name: nightly

on:
  schedule:
    # The UTC date selects the seeds, so this is far enough from midnight that a delayed run keeps its date.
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
    name: ${{ matrix.script }}
    strategy:
      fail-fast: false
      matrix:
        script:
          - test:long
          - test:workflows
          - test:site
          - test:runner
          - test:release
          - test:install
          - test:crashes
          - test:go
          - test:procedures
          - test:recovery
          - test:observability
          - test:kubernetes
          - test:programs
          - test:dispatch
          - test:memory
          - test:seeds
          - test:search
          - test:mutants
    timeout-minutes: 240
    runs-on: ubuntu-latest
    # No test may be skipped, so the tests need Debian's packages, and root with mounts and network namespaces.
    container:
      image: node:20-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The upgrade tests build earlier releases from the history.
          persist-credentials: false
      # The suites use it to install programs that Debian lacks, such as SeaweedFS and Kubernetes.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: npm ci
      - run: npm run ${{ matrix.script }}
      - if: always() && matrix.script == 'test:search'
        uses: actions/upload-artifact@v4
        with:
          name: search
          path: .verify/search
          include-hidden-files: true
