name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    container: python:3.14-bookworm
    steps:
      - uses: actions/checkout@v5
      - name: Check that the tag names the version
        run: grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" pyproject.toml
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: make dist
      - uses: actions/upload-artifact@v6
        with:
          name: gsanet-${{ github.ref_name }}
          path: dist
          if-no-files-found: error
