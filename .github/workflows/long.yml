# Runs each part of the long test suite (test/long) as a separate job. The weekly run selects only the parts that are
# due. A manual run selects all parts. So does a release tag, for which release.yml calls this workflow and waits for
# the result.
name: long

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # The weekly run needs the history to find out which files have changed.
      - id: list
        shell: bash
        run: |
          selection=()
          if [ "$GITHUB_EVENT_NAME" = schedule ]; then selection=(--weekly); fi
          parts=$(test/long --list "${selection[@]}" | jq --null-input --raw-input --compact-output '[inputs]')
          echo "parts=$parts" >>"$GITHUB_OUTPUT"

  part:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    uses: ./.github/workflows/ci.yml
    with:
      command: test/long ${{ matrix.part }}
