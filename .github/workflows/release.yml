# Tests a release, builds its files and attaches them (docs/releasing.md). A manual run keeps them as artifacts instead.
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
    timeout-minutes: 120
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
      - run: npm ci
      - run: npm test
      - run: npm run suite -- long crashes release
      - run: npm run packages
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: hexkeep-*.tgz
          if-no-files-found: error

  linux:
    needs: pack
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    timeout-minutes: 60
    runs-on: ${{ matrix.runner }}
    # The archive gets this image's Node.js, which is the official build. The tests start systemd in namespaces.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # A test installs the unit of an earlier release.
          persist-credentials: false
      - run: npm ci
      - run: npm run suite -- install
      - run: npm run packages:linux
      - uses: actions/upload-artifact@v7
        with:
          name: linux-${{ runner.arch }}
          path: release/hexkeep*
          if-no-files-found: error

  images:
    needs: pack
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    timeout-minutes: 30
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: |
          version=$(jq --raw-output .version package.json)
          docker build --tag "hexkeep:$version" .
          docker build --tag "hexkeep/etcd:$version" --target etcd .
          docker run --rm "hexkeep:$version" --version
          docker save --output images.tar "hexkeep:$version" "hexkeep/etcd:$version"
          gzip <images.tar >"hexkeep-$version-images-${RUNNER_ARCH,,}.tar.gz"
      - uses: actions/upload-artifact@v7
        with:
          name: images-${{ runner.arch }}
          path: hexkeep-*.tar.gz
          if-no-files-found: error

  attach:
    needs: [pack, linux, images]
    timeout-minutes: 15
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          path: release
          merge-multiple: true
      # Helm would give the chart the name of the npm package.
      - run: |
          version=$(jq --raw-output .version package.json)
          helm package deploy/helm/hexkeep
          mv "hexkeep-$version.tgz" "release/hexkeep-$version-chart.tgz"
          cd release
          sha256sum hexkeep* >SHA256SUMS
      - uses: actions/upload-artifact@v7
        with:
          name: chart-and-checksums
          path: |
            release/*-chart.tgz
            release/SHA256SUMS
          overwrite: true
      - if: github.event_name == 'release'
        run: gh release upload "$GITHUB_REF_NAME" release/* --clobber
        env:
          GH_TOKEN: ${{ github.token }}
