name: Prepare the machine
description: Installs what .ci/run expects in a Debian container. The tests install the rest.
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v7
      with:
        node-version: 26
    - uses: actions/setup-go@v7
      with:
        go-version: "1.27"
        cache-dependency-path: "**/go.sum"
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
        generate-run-shell: false
    - name: Trust the checkout, which belongs to the runner's account
      shell: bash
      run: git config --system --add safe.directory '*'
    - name: Update the package lists
      shell: bash
      run: apt-get update
