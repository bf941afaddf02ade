# Runs each part of test/long as a job of its own. The weekly run takes the parts whose turn it is. A run by hand takes
# all, and so does a release's tag, for which release.yml calls this and waits for it.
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
          fetch-depth: 0  # The weekly run looks at what has changed.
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
