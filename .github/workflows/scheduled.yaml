# These checks block no merge and no tag. They take long, or can fail without a change: at a new seed, on a slow runner,
# or after a new advisory.
name: Scheduled

on:
  schedule:
    # Twice a week, because GitHub removes a cache that is unused for seven days.
    - cron: "23 2 * * 1,4"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # A test in xtask checks that no step is missing here.
  checks:
    strategy:
      fail-fast: false
      matrix:
        include:
          - steps: replays
          - steps: rollouts
          - steps: new-seeds
          - steps: faults
          - steps: fairness
          - steps: operators
          - steps: previews
          - steps: all-worlds
          - steps: soak
          - steps: bench
          - steps: kind
          - steps: alone-suites
          - steps: kine
          - steps: kubernetes-1-34
          - steps: kubernetes-1-37
          - steps: mutants
          - steps: deny
    uses: ./.github/workflows/steps.yaml
    with:
      steps: ${{ matrix.steps }}
      timeout-minutes: 180
