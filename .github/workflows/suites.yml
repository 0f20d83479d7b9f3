# Runs each part of a test run in a job of its own. The other workflows call this one.
name: Suites
on:
  workflow_call:
    inputs:
      run:
        description: "'nightly' or 'full', or empty for the first two tiers"
        type: string
        default: ""
permissions:
  contents: read
jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      jobs: ${{ steps.list.outputs.jobs }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - id: list
        run: |
          jobs=$(tests/run jobs "$RUN")
          echo "jobs=$jobs" >> "$GITHUB_OUTPUT"
        env:
          RUN: ${{ inputs.run }}
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container: buildpack-deps:bookworm
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: tests/run pack "$RUN"
        env:
          RUN: ${{ inputs.run }}
      - uses: actions/upload-artifact@v4
        with:
          name: builds
          path: out/builds
          if-no-files-found: error
          retention-days: 1
  test:
    name: ${{ matrix.arguments }}
    needs: [list, build]
    strategy:
      fail-fast: false
      matrix:
        arguments: ${{ fromJSON(needs.list.outputs.jobs) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    # The scripts require Debian, and the tests create namespaces and mounts.
    container:
      image: buildpack-deps:bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
          persist-credentials: false
      - uses: ./.github/actions/setup
      - uses: actions/download-artifact@v4
        with:
          name: builds
          path: out/builds
      - run: tests/run ${{ matrix.arguments }}
        env:
          IPVLAND_BUILDS: out/builds
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs ${{ matrix.arguments }}
          path: |
            out/**/*.log
            out/hosts
            out/results
            out/web
            !out/hosts/*.deb
