# Tests on macOS and Windows. These jobs are not in ci.yaml, because a release goes on without a platform that fails.
name: Desktops

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  RUSTUP_TOOLCHAIN: 1.100.1
  CARGO_INCREMENTAL: 0

defaults:
  run:
    shell: bash

jobs:
  readme-on-macos:
    runs-on: macos-15
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
      - run: brew install kubernetes-cli
      - run: cargo install --locked --path gc-cli
      - run: cargo xtask demo
      - run: cargo xtask play --check
      - run: cargo xtask play --background
      - name: Paste the README's first why and undo into zsh
        run: .github/paste-readme target/play/kubeconfig
      - run: cargo xtask play --stop
      - run: cargo test --workspace --locked --no-fail-fast

  plugin-on-windows:
    runs-on: windows-2025
    timeout-minutes: 90
    steps:
      - name: Clone as Git for Windows does by default, which tests .gitattributes
        run: git config --global core.autocrlf true
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
      - run: cargo run --locked -p gc-cli -- --version
      # The skipped tests expect the quoting of a POSIX shell.
      - name: Test the plugin's crates
        run: >-
          cargo test --locked --no-fail-fast
          -p gc-assess -p gc-claims -p gc-deployers -p gc-edit -p gc-fence -p gc-inventory
          -p gc-print -p gc-read -p gc-restore -p gc-undo -p gc-uninstall -p gc-why --
          --skip x3_text_from_the_cluster_stays_text --skip x1_hanging_pre_stop_hook_is_named
          --skip x1_pause_comes_with_its_undo --skip x1_stored_snapshots_keep_their_answers
      # The other modules run shell scripts, or can expect the paths and the quoting of Unix.
      - name: Test the commands
        run: >-
          cargo test --locked -p gc-cli --test commands --
          change:: health:: held:: incomplete:: lists:: proof:: returned:: selection:: tree:: types:: volume_patches::
