name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  # A fixed version, because each release of clippy adds lints.
  RUSTUP_TOOLCHAIN: 1.95.0

# The runner's image has rustup, Go, Node.js, Docker, kubectl, Helm, jq, openssl, shellcheck and Chromium.
jobs:
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # The check of the released interfaces reads earlier commits.
          fetch-depth: 0
      - name: Make room for the build of Kubernetes
        run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
      - name: Install Rust and actionlint
        run: |
          rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt --no-self-update
          GOBIN=$RUNNER_TEMP/bin go install github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
          echo "$RUNNER_TEMP/bin" >> "$GITHUB_PATH"
      - name: Allow the user namespaces in which tests imitate a pod
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/run
        env:
          ALLOW_SKIP: none
      - name: Run the slow checks of a release
        if: github.ref_type == 'tag'
        run: cargo xtask ci --extra

  kind:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Install Rust and kind
        run: |
          rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
          GOBIN=$RUNNER_TEMP/bin go install sigs.k8s.io/kind@v0.33.0
          echo "$RUNNER_TEMP/bin" >> "$GITHUB_PATH"
      - run: cargo xtask e2e --provider kind
