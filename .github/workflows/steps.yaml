# Runs steps of .ci/run in one job, with fixed versions of the tools.
name: Steps

on:
  workflow_call:
    inputs:
      steps:
        type: string
        required: true
      timeout-minutes:
        type: number
        default: 75

permissions:
  contents: read

env:
  # A fixed version, because each release of clippy adds lints.
  RUSTUP_TOOLCHAIN: 1.100.1
  # The runner's Go downloads this version, and runs it.
  GOTOOLCHAIN: go1.27.5

# The runner's image has rustup, Go, Node.js, Python, Docker, jq, openssl, shellcheck and Chromium.
jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.timeout-minutes }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # The check of the released interfaces reads earlier commits.
          fetch-depth: 0
      - name: Make room for the build of Kubernetes
        run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
      - name: Install Rust, and the crates for steps that run offline
        run: |
          rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt --no-self-update
          cargo fetch --locked
      - name: Install micromamba, with which .ci/install-tools pins Helm, kubectl and actionlint
        uses: mamba-org/setup-micromamba@f457c30a868e4760d3a6fcea5f25dc655b8edf39 # v3.2.1
        with:
          init-shell: none
      # A job builds only the servers that it needs, so each has its own key.
      - name: Cache the servers
        uses: actions/cache@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
        with:
          path: target/rig
          key: rig-${{ env.GOTOOLCHAIN }}-${{ hashFiles('tests/suites/src/support/rig/build.rs', 'tests/suites/go/**') }}-${{ inputs.steps }}
      - name: Allow the user namespaces in which tests imitate a pod
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - name: Install the tools for the packages
        run: sudo apt-get update && sudo apt-get install -y help2man rpm
      - name: Run the steps
        run: |
          read -ra steps <<< "$STEPS"
          .ci/run "${steps[@]}"
        env:
          ALLOW_SKIP: none
          STEPS: ${{ inputs.steps }}
