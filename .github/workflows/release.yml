# Requires the repository variable MAINTAINER, in the form 'Name <name@example.org>'.
name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
env:
  URL: ${{ github.server_url }}/${{ github.repository }}
  TAG: ${{ github.ref_name }}
jobs:
  suites:
    uses: ./.github/workflows/suites.yml
  audit:
    uses: ./.github/workflows/audit.yml
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    # Programs that are linked on a newer system would not run on Debian 12.
    container: buildpack-deps:bookworm
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: host/release/build --url "$URL" --maintainer "$MAINTAINER" --tag "$TAG"
        env:
          MAINTAINER: ${{ vars.MAINTAINER }}
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: out/release
          if-no-files-found: error
  publish:
    needs: [suites, audit, build]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: out/release
      - uses: actions/attest-build-provenance@v3
        with:
          subject-checksums: out/release/SHA256SUMS
      - run: host/release/publish "$URL" "$TAG"
        env:
          GH_TOKEN: ${{ github.token }}
