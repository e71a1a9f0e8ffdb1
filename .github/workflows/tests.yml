# Runs the parts of the full tier side by side, and the drills once a week.
name: Tests

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    if: github.event_name != 'schedule'
    strategy:
      fail-fast: false
      matrix:
        arguments:
          - --only Analyzers --only Lint --only Tidy.Tests --only Deployment --group kubernetes --group fuzz
          - --only Shared.Tests --only Remote.Tests --only Calendars.Tests --only LoadTest.Tests --group seeds
          - --only Actors.Tests --only ActorKit.Tests --group objects
          - --only Frontend.Tests
          - --group quick --group operations --group crashes --group imports --group policy --group sending
          - --group browsers --group console --group sso --group sharing --group sieve --group calendars
          - --group certificates --group directories --group filters --group tls --group load
          - --group cluster --group failover
          - --group upgrades --group packages
    uses: ./.github/workflows/run.yml
    with:
      arguments: ${{ matrix.arguments }}

  drills:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    uses: ./.github/workflows/run.yml
    with:
      arguments: --drills
