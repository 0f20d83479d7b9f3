name: Nightly run
on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  suites:
    uses: ./.github/workflows/suites.yml
    with:
      run: nightly
