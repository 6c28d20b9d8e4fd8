# Every *.test.ts file, and the suite files that the commit selects.
name: push

on:
  push:
  pull_request:

permissions:
  contents: read

env:
  CI: 'true'
  # The checkout belongs to the runner's user, and git refuses it to the container's root otherwise.
  GIT_CONFIG_COUNT: '1'
  GIT_CONFIG_KEY_0: safe.directory
  GIT_CONFIG_VALUE_0: '*'

jobs:
  test:
    timeout-minutes: 90
    runs-on: ubuntu-latest
    # No test may be skipped, so the tests need Debian's packages, and root with mounts and network namespaces.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      # The suites use it to install programs that Debian lacks, such as SeaweedFS and Kubernetes.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: bash .ci/run
