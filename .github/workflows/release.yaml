# docs/dev/releasing.md describes this workflow. Started by hand, it is a rehearsal: it leaves no release, image,
# chart or crate, but in a public repository its attestations stay.
name: Release

on:
  push:
    tags: ["v[0-9]*"]
  workflow_dispatch:

permissions:
  contents: read

env:
  RUSTUP_TOOLCHAIN: 1.100.1
  REHEARSAL: ${{ github.event_name != 'push' }}
  REGISTRY: ${{ github.event_name == 'push' && 'ghcr.io' || '127.0.0.1:5000' }}

# The runner's image has rustup, Python, Helm, buildah, Docker, gh, jq and file.
jobs:
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
      - run: cargo xtask release plan
      - name: Check the tag of the Go module
        run: xtask/scripts/release/module-tag
        env:
          GH_TOKEN: ${{ github.token }}

  ci:
    needs: plan
    uses: ./.github/workflows/ci.yaml
    with:
      is-release: true

  linux:
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        platform: [linux-amd64, linux-arm64]
    uses: ./.github/workflows/platform.yaml
    with:
      platform: ${{ matrix.platform }}

  others:
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        platform: [darwin-amd64, darwin-arm64, windows-amd64]
    uses: ./.github/workflows/platform.yaml
    with:
      platform: ${{ matrix.platform }}

  publish:
    needs: [ci, linux, others]
    # It waits for the other platforms, but goes on without those that have failed.
    if: ${{ !cancelled() && needs.ci.result == 'success' && needs.linux.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
      - uses: actions/download-artifact@9000827ccba6bdab643e8b6fd33ac0654aef8333 # v8.0.2
        with:
          pattern: archives-*
          merge-multiple: true
          path: target/dist
      - run: cargo xtask release files
      - name: Attest the files
        # Most plans of GitHub have attestations only for public repositories.
        if: ${{ !github.event.repository.private }}
        uses: actions/attest-build-provenance@4d101475d8b20a2381f78447822ac1eab6504dd8 # v4.2.2
        with:
          subject-path: target/dist/*
      - name: Start the registry of a rehearsal
        if: env.REHEARSAL == 'true'
        run: docker run --detach --publish "$REGISTRY:5000" registry:2
      - name: Publish the image, the chart and the files
        id: publish
        # A rehearsal logs in too, to try that.
        run: |
          buildah login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<< "$GH_TOKEN"
          helm registry login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<< "$GH_TOKEN"
          cargo xtask release publish
          echo "image=$REGISTRY/${GITHUB_REPOSITORY,,}" >> "$GITHUB_OUTPUT"
          echo "digest=$(cat target/image-digest)" >> "$GITHUB_OUTPUT"
        env:
          GH_TOKEN: ${{ github.token }}
    outputs:
      image: ${{ steps.publish.outputs.image }}
      digest: ${{ steps.publish.outputs.digest }}

  # A job of its own, because `publish` cannot be repeated once the release exists.
  attest-image:
    needs: publish
    if: ${{ !cancelled() && needs.publish.result == 'success' && !github.event.repository.private }}
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read
      id-token: write
      attestations: write
    steps:
      - uses: actions/attest-build-provenance@4d101475d8b20a2381f78447822ac1eab6504dd8 # v4.2.2
        with:
          subject-name: ${{ needs.publish.outputs.image }}
          subject-digest: ${{ needs.publish.outputs.digest }}

  # Last, because crates.io never accepts a version twice. For the same reason, each crate has a job that can be repeated.
  crates:
    needs: publish
    if: ${{ !cancelled() && needs.publish.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        crate: [gc-queue, gc-graph, gc-owners]
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
      - run: cargo xtask release crate ${{ matrix.crate }}
        env:
          CARGO_REGISTRY_TOKEN: ${{ secrets.CARGO_REGISTRY_TOKEN }}
