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
    name: npm start and npm test, with only Node, on ${{ matrix.runner }}
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-latest, ubuntu-24.04-arm, macos-latest, windows-latest]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 25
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

  image:
    name: The image for ${{ matrix.architecture }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { architecture: amd64, runner: ubuntu-latest }
          - { architecture: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: docker build --platform linux/${{ matrix.architecture }} -f deploy/Dockerfile -t varve .
      - name: Start a node, and create a topic
        run: |
          docker run --detach --name varve varve
          docker exec varve sh -c 'for _ in 1 2 3; do varve topic create orders && exit; sleep 5; done; exit 1'

  ci:
    uses: ./.github/workflows/ci-run.yml
    with:
      # The first push of a branch has no earlier commit, and a forced push may have dropped it.
      arguments: >-
        ${{ !github.event.created && !github.event.forced
        && format('--base {0}', github.event.pull_request.base.sha || github.event.before) || '' }}
