name: Full run
on:
  workflow_dispatch:
permissions:
  contents: read
jobs:
  suites:
    uses: ./.github/workflows/suites.yml
    with:
      run: full
