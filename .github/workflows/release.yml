# Builds a release from a tag with packaging/release/build. It publishes the files as a GitHub release and pushes the
# image to ghcr.io. A manual run on a branch builds the same files without publishing them.
name: release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yml
    with:
      command: .ci/run --all

  long:
    needs: ci  # The ci job fills the caches that these tests use.
    uses: ./.github/workflows/long.yml

  build:
    needs: [ci, long]
    runs-on: ubuntu-24.04
    # shoal is linked with Debian 12's libraries, except for Mbed TLS, which the build script fetches from Debian 13.
    container: debian:bookworm
    timeout-minutes: 60
    steps:
      - name: Install git
        run: apt-get update -qq && apt-get install -qq -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - name: Look whether the tag is the version
        if: github.ref_type == 'tag'
        run: |
          grep -Fx "  version: '${GITHUB_REF_NAME#v}'," meson.build
      - name: Make the release
        env:
          DEBFULLNAME: ${{ github.repository_owner }}
          DEBEMAIL: ${{ github.repository_owner }}@users.noreply.github.com
        run: |
          git config --global --add safe.directory "$PWD"
          packaging/release/build release
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: release
          if-no-files-found: error

  publish:
    needs: build
    if: github.ref_type == 'tag'
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: release
      - name: Check what has arrived
        run: cd release && sha256sum --check SHA256SUMS
      - name: Push the image
        run: |
          image=ghcr.io/${GITHUB_REPOSITORY,,}
          skopeo login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
          for tag in "${GITHUB_REF_NAME#v}" latest; do
            skopeo copy --all "oci-archive:release/shoal-${GITHUB_REF_NAME#v}-image.tar" "docker://$image:$tag"
          done
      - name: Make the page
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --title "shoal ${GITHUB_REF_NAME#v}" release/*
