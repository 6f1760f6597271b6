name: test
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read

jobs:
  linux:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: python:3.14-bookworm  # the tests use Debian's Chromium
      options: --init --shm-size 2g  # reaps killed processes; data loaders share memory
    env:
      PIP_NO_CACHE_DIR: 1  # PyTorch would take its disk space twice
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v6
        with:
          node-version-file: .ci/eslint/package.json
      - run: .ci/run  # make test, with the browser tests required

  without-pytorch:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: .ci/light  # the demo and the tests
        shell: bash
