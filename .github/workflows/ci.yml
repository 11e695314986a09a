# Checks each pull request and each push to main, with the commands of CONTRIBUTING.md.
name: CI

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  group: ci-${{ github.event.pull_request.number || github.sha }}
  cancel-in-progress: true

jobs:
  first-steps:
    name: npm start and npm test, with only Node
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 20
          package-manager-cache: false
      - run: npm start
      - run: npm test

  ci:
    uses: ./.github/workflows/ci-run.yml
    with:
      # The first push of a branch has no earlier commit, and a forced push may have dropped it.
      arguments: >-
        ${{ !github.event.created && !github.event.forced
        && format('--base {0}', github.event.pull_request.base.sha || github.event.before) || '' }}
