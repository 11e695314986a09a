# Runs every test each week, or chosen parts on request.
name: Full

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:
    inputs:
      parts:
        description: Parts to run, separated by spaces (see docs/test-suite.md). Empty runs everything.
        type: string

permissions:
  contents: read

jobs:
  full:
    uses: ./.github/workflows/ci-run.yml
    with:
      arguments: full ${{ inputs.parts }}
