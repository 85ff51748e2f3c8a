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
    - uses: actions/setup-java@v6
      with:
        distribution: temurin
        java-version: 25
    - name: Install Maven
      shell: bash
      run: |
        curl --fail --silent --show-error https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven/3.10.3/apache-maven-3.10.3-bin.tar.gz | tar -xz -C /opt
        ln -s /opt/apache-maven-3.10.3/bin/mvn /usr/local/bin/
    - name: Trust the checkout, which belongs to the runner's account
      shell: bash
      run: git config --system --add safe.directory '*'
    - name: Install PostgreSQL 15 and iproute2
      shell: bash
      run: apt-get update && apt-get install --yes --no-install-recommends postgresql-15 iproute2
