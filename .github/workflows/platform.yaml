# Builds and runs the programs of one platform on its own system, and packs them into the artifact archives-PLATFORM.
name: Platform

on:
  workflow_call:
    inputs:
      platform:
        type: string
        required: true

permissions:
  contents: read

env:
  RUSTUP_TOOLCHAIN: 1.100.1
  PLATFORM: ${{ inputs.platform }}

defaults:
  run:
    shell: bash

jobs:
  build:
    runs-on: >-
      ${{ fromJSON('{
        "linux-amd64": "ubuntu-24.04", "linux-arm64": "ubuntu-24.04-arm",
        "darwin-amd64": "macos-15-intel", "darwin-arm64": "macos-15", "windows-amd64": "windows-2025"
      }')[inputs.platform] }}
    timeout-minutes: 60
    steps:
      - name: Keep the line endings on Windows
        run: git config --global core.autocrlf false
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Install Rust
        run: |
          source xtask/scripts/platform.sh "$PLATFORM"
          rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update --target "${target:?}"
      - name: Install zig
        if: startsWith(inputs.platform, 'linux')
        run: |
          python3 -m venv "$RUNNER_TEMP/zig"
          "$RUNNER_TEMP/zig/bin/pip" install cargo-zigbuild==0.25.1 ziglang==0.17.1
          echo "$RUNNER_TEMP/zig/bin" >> "$GITHUB_PATH"
      - run: xtask/scripts/build "$PLATFORM"
      - uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        with:
          name: programs-${{ inputs.platform }}
          path: target/programs/${{ inputs.platform }}
          if-no-files-found: error
          overwrite: true
          retention-days: 7

  # On Linux, so that all archives are made with the same tools.
  pack:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
      - name: Install zig
        if: startsWith(inputs.platform, 'linux')
        run: |
          python3 -m venv "$RUNNER_TEMP/zig"
          "$RUNNER_TEMP/zig/bin/pip" install cargo-zigbuild==0.25.1 ziglang==0.17.1
          echo "$RUNNER_TEMP/zig/bin" >> "$GITHUB_PATH"
      - uses: actions/download-artifact@9000827ccba6bdab643e8b6fd33ac0654aef8333 # v8.0.2
        with:
          name: programs-${{ inputs.platform }}
          path: target/programs/${{ inputs.platform }}
      - name: Install the tools for the packages
        if: startsWith(inputs.platform, 'linux')
        run: sudo apt-get update && sudo apt-get install -y help2man rpm
      - run: cargo xtask dist --no-build "$PLATFORM"
      - uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        with:
          name: archives-${{ inputs.platform }}
          path: |
            target/dist/*.tar.gz
            target/dist/*.deb
            target/dist/*.rpm
          if-no-files-found: error
          overwrite: true
          retention-days: 7
