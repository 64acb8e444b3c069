name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      is-release:
        type: boolean
        required: true

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # Together, these are the steps of .ci/run and the extra steps. A test in xtask checks that.
  checks:
    strategy:
      fail-fast: false
      matrix:
        include:
          - steps: format clippy lint doc audit released-examples programs package k8s-openapi kube-examples features
          - steps: test fuzz playground
          - steps: small-worlds simulate mistakes
          - steps: e2e
          - steps: e2e-answers reports e2e-rescues
          - steps: rig deploy differential e2e-waiting gctest
          - steps: conformance chaos alone
          - steps: assumptions providers gctest-oldest
    uses: ./.github/workflows/steps.yaml
    with:
      steps: ${{ matrix.steps }}

  # A release builds these itself.
  platforms:
    if: github.event_name == 'push' && !inputs.is-release
    strategy:
      fail-fast: false
      matrix:
        platform: [linux-amd64, linux-arm64, darwin-amd64, darwin-arm64, windows-amd64]
    uses: ./.github/workflows/platform.yaml
    with:
      platform: ${{ matrix.platform }}

  # Each architecture builds the Dockerfile for itself and for the other one, as a laptop does for its cluster.
  image:
    if: github.event_name == 'push' && !inputs.is-release
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
        cpu: [x86_64, aarch64]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    env:
      CPU: ${{ matrix.cpu }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: docker build --platform "linux/$CPU" --output target/image .
      - run: sudo apt-get update && sudo apt-get install -y qemu-user
      # QEMU refuses a program of another architecture.
      - run: qemu-"$CPU" target/image/gc-daemon --version
