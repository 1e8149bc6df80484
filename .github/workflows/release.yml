# Publishes the version that a tag names. Started by hand, it only builds and tests the files, as a rehearsal.
# docs/contributing.md lists the owner's one-time steps.
name: Release

on:
  push:
    tags: ['v[0-9]*']
  workflow_dispatch:

permissions:
  contents: read

concurrency: release-${{ github.ref }}

env:
  GH_REPO: ${{ github.repository }}

defaults:
  run:
    shell: bash

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: debian:12
      # The tests create namespaces, and need an init process that reaps orphans.
      options: --init --privileged
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Check that the tag is on main, and names the version
        if: github.event_name == 'push'
        run: |
          source scripts/lib.sh
          if ! git merge-base --is-ancestor HEAD origin/main; then
            echo "::error::The tag $GITHUB_REF_NAME is not on main. Delete the tag, merge the change, and tag it there."
            exit 1
          fi
          if [[ $GITHUB_REF_NAME != "$(release_tag)" ]]; then
            echo "::error::The tag is $GITHUB_REF_NAME, but include/holdfast/version.h has $(holdfast_version)." \
              "Delete the tag, and correct one of them."
            exit 1
          fi
      # scripts/release also installs zig with it.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          generate-run-shell: false
      - run: .ci/toolchain
      - name: Build and test the files
        run: REPOSITORY_URL=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY scripts/release
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: build/dist
          if-no-files-found: error

  # Only the jobs below may publish, and they run no code of the build or of its dependencies.
  release:
    needs: build
    # A rehearsal ends here, even if it was started on a tag. The jobs that need this one are skipped too.
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: dist
      - run: sha256sum --check --strict SHA256SUMS
      - name: Attach the files and their checksums to a release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          tag=$GITHUB_REF_NAME
          docs=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$tag/docs
          gh release view "$tag" || gh release create "$tag" --draft --verify-tag --title "Holdfast ${tag#v}" \
            --notes "See [Installing]($docs/install.md#released-files) and [Upgrading]($docs/advanced/upgrading.md)."
          # The checksums go last. A repeated run thus completes an upload, but never replaces a complete one.
          checksums=$(gh release view "$tag" --json assets --jq '.assets[] | select(.name == "SHA256SUMS")')
          if [[ -z $checksums ]]; then
            mv SHA256SUMS "$RUNNER_TEMP"
            gh release upload "$tag" --clobber ./*
            gh release upload "$tag" "$RUNNER_TEMP/SHA256SUMS#SHA256SUMS (commit $GITHUB_SHA)"
          elif [[ $checksums != *"$GITHUB_SHA"* ]]; then
            echo "::error::The release $tag has files that were not built from $GITHUB_SHA." \
              "Raise the version, or delete the release if it is still a draft."
            exit 1
          fi
          gh release edit "$tag" --draft=false

  # The registries get the release's own files, because a repeated build can differ.
  pypi:
    needs: release
    if: vars.PUBLISH_TO_PYPI == 'true'
    runs-on: ubuntu-24.04
    environment: pypi
    permissions:
      contents: read
      id-token: write
    steps:
      - name: Download the wheels with the library
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release download "$GITHUB_REF_NAME" --pattern '*linux*.whl' --dir dist
      # With skip-existing, a repeated job completes an interrupted upload.
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          skip-existing: true

  # While the wheel with only fakes is the only one of a version, pip installs it on Linux too. So it goes last.
  # It needs a job of its own, because the action may run only once in a job.
  pypi-fakes:
    needs: pypi
    runs-on: ubuntu-24.04
    environment: pypi
    permissions:
      contents: read
      id-token: write
    steps:
      - name: Download the wheel with only fakes
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release download "$GITHUB_REF_NAME" --pattern '*-any.whl' --dir dist
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          skip-existing: true

  npm:
    needs: release
    if: vars.PUBLISH_TO_NPM == 'true'
    runs-on: ubuntu-24.04
    environment: npm
    permissions:
      contents: read
      id-token: write
    steps:
      - name: Download the tarball
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release download "$GITHUB_REF_NAME" --pattern '*.tgz'
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          registry-url: https://registry.npmjs.org
      - name: Upload the tarball, unless npm has this version
        run: |
          if [[ -z $(npm view "holdfast@${GITHUB_REF_NAME#v}" version 2>/dev/null) ]]; then
            npm publish ./holdfast-*.tgz
          fi
