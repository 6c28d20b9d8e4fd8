# Tests a release and packs both packages (docs/releasing.md).
name: release

on:
  release:
    types: [published]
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
  pack:
    timeout-minutes: 60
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
      - run: npm ci
      - run: npm test
      - run: npm run test:release
      - run: npm run packages
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: hexkeep-*.tgz
          if-no-files-found: error
