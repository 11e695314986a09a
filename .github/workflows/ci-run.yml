# Calls .ci/run on the system that it is written for: Debian, as root. The other workflows use this one.
name: .ci/run

on:
  workflow_call:
    inputs:
      arguments:
        description: The arguments of .ci/run, separated by spaces.
        type: string
        required: true

permissions:
  contents: read

jobs:
  run:
    name: .ci/run
    runs-on: ubuntu-latest
    timeout-minutes: 240
    container:
      image: node:20-bookworm
      # The Compose tests start a container engine of their own. It needs these privileges, and its storage cannot
      # be on the container's overlay file system. The init process reaps the nodes that tests kill.
      options: --privileged --init
      volumes:
        - /var/cache/varve-ci
    env:
      VARVE_TEST_FAILURES: /tmp/varve-failures
      VARVE_TEST_PASSED: /tmp/varve-passed
    steps:
      - uses: actions/checkout@v6
        with:
          # The upgrade tests run earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
          generate-run-shell: false
      - name: Run the tests
        shell: bash
        env:
          ARGUMENTS: ${{ inputs.arguments }}
        run: |
          # The workspace belongs to the runner's user, and some tests run git without the global configuration.
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
          read -ra arguments <<<"$ARGUMENTS"
          .ci/run "${arguments[@]}"
      - name: Keep the record of passes for the release
        if: github.ref_type == 'tag'
        uses: actions/upload-artifact@v7
        with:
          name: passed-stages
          path: /tmp/varve-passed
      - name: Keep the logs of failed tests
        if: failure() || cancelled()
        uses: actions/upload-artifact@v7
        with:
          name: failed-test-logs
          path: /tmp/varve-failures
          if-no-files-found: ignore
