name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/nightly.yml

  # It has no credentials, because it runs packages that no lock file pins.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          # The release also needs the tag go/v…, which a shallow checkout lacks.
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - run: npm run release -- --build-only --skip-ci
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: dist/release
          compression-level: 0
          if-no-files-found: error

  # After a failure, re-run only this job: another build would have other bytes.
  publish:
    needs: [test, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    environment: release
    # Two releases at once could both decide that they are the latest.
    concurrency: publish
    permissions:
      contents: read
      id-token: write
      packages: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          # The release also needs the tag go/v…, which a shallow checkout lacks.
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          # Trusted publishing needs npm 11.5.1 or newer.
          node-version: 26
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - name: Install the dependencies, without their scripts
        run: npm run release --ignore-scripts -- --help
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: dist/release
      - name: Publish
        env:
          GHCR_TOKEN: ${{ github.token }}
          # Only the first release has these two. Even an empty one would take the place of trusted publishing.
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
          PYPI_TOKEN: ${{ secrets.PYPI_TOKEN }}
        run: |
          if [ -n "$NPM_TOKEN" ]; then echo "//registry.npmjs.org/:_authToken=\${NPM_TOKEN}" >> ~/.npmrc; fi
          if [ -n "$PYPI_TOKEN" ]; then export TWINE_PASSWORD="$PYPI_TOKEN"; fi
          skopeo login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<< "$GHCR_TOKEN"
          npm run release
