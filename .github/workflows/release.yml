# Tests, builds and publishes the release of a tag. See docs/internals/releasing.md.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

concurrency: release-${{ github.ref }}

jobs:
  # npm would reject the packages' provenance only after hours of tests.
  address:
    name: package.json names this repository
    runs-on: ubuntu-latest
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          package-manager-cache: false
      - run: |
          named=$(node --print 'require("./scripts/packaging/repository.ts").repositoryUrl(".")')
          if [ "$named" != "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" ]; then
            echo "::error::run npm pkg set repository=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY, commit, and move the tag"
            exit 1
          fi

  full:
    needs: address
    uses: ./.github/workflows/ci-run.yml
    with:
      arguments: full

  build:
    needs: full
    runs-on: ubuntu-latest
    # The image for arm64 is built under an emulator.
    timeout-minutes: 90
    env:
      VARVE_TEST_PASSED: /tmp/varve-passed
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          name: passed-stages
          path: /tmp/varve-passed
      - uses: docker/setup-qemu-action@v4
        with:
          platforms: arm64
      - run: npm run release -- --tag "$GITHUB_REF_NAME" --oci "ghcr.io/${GITHUB_REPOSITORY_OWNER,,}"
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: release

  # A job of its own, so that a repeat uploads the same files. Any of its steps could publish, so it installs no
  # dependencies, and runs the script without the launcher.
  publish:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 30
    environment: release
    permissions:
      contents: write
      packages: write
      # npm exchanges the job's OIDC token for a login, and signs the provenance with it.
      id-token: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          # Trusted publishing needs npm 11.5.1 or newer.
          node-version: 26
          check-latest: true
          package-manager-cache: false
      - uses: actions/download-artifact@v7
        with:
          name: release
          path: release
      - name: Publish the packages, the image and the chart
        env:
          GH_TOKEN: ${{ github.token }}
          # By default, npm publishes without provenance where it cannot make one.
          NPM_CONFIG_PROVENANCE: "true"
        run: |
          skopeo login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
          helm registry login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
          node scripts/release/publish.ts --npm https://registry.npmjs.org --oci "ghcr.io/${GITHUB_REPOSITORY_OWNER,,}"
      - name: Attach the files to a GitHub release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          notes="See the [changelog]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md)."
          gh release view "$GITHUB_REF_NAME" || gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "$notes"
          gh release upload "$GITHUB_REF_NAME" release/* --clobber
          gh release edit "$GITHUB_REF_NAME" --draft=false
