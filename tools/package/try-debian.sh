#!/usr/bin/env bash
# Installs the CLI and the four clients from /files as docs/install.md describes, and takes a lock
# with each. tools/try-package.sh runs this script inside a new Debian root, with the Go and Java
# READMEs in /readme.
set -euo pipefail
export DEBIAN_FRONTEND=noninteractive
mount -t proc proc /proc

install_packages() { apt-get install --yes --quiet=2 --no-install-recommends "$@" >/tmp/apt.log; }

# readme_block CLIENT LANGUAGE: prints the README's first code block in that language
readme_block() { awk -v start="\`\`\`$2" '/^```/ && inside { exit } inside; $0 == start { inside = 1 }' "/readme/$1.md"; }

takes_a_lock() { # takes_a_lock NAME COMMAND…: the command must print its fencing token
    local output
    if ! output=$(timeout 120 "${@:2}" 2>&1) || [[ ! $output =~ fencing\ token\ [1-9][0-9]* ]]; then
        printf '%s\n%s took no lock.\n' "$output" "$1"
        return 1
    fi
    echo "$1 took a lock: ${BASH_REMATCH[0]}"
}

# shellcheck disable=SC2016 # the inner shell expands it
readonly RUN=(run hello -- sh -c 'echo "fencing token $LEASEHOLD_FENCE"')

# The package is removed afterwards, so that no client can fall back to it.
try_cli() {
    install_packages /files/leasehold_*.deb
    ls /usr/share/man/man1/leasehold-run.1.gz /usr/lib/systemd/system/leasehold.service >/dev/null
    takes_a_lock "The Debian package" leasehold "${RUN[@]}"
    leasehold serve --store sqlite: &
    timeout 30 bash -c 'until leasehold -q serve --probe; do sleep 0.2; done'
    kill $!
    wait
    apt-get purge --yes --quiet=2 leasehold >/tmp/apt.log
}

try_python() {
    install_packages python3-venv pipx
    python3 -m venv venv
    venv/bin/pip install --quiet --no-index --find-links /files 'leasehold-client[native]'
    takes_a_lock "$(python3 --version)" venv/bin/python -c 'from leasehold_client import Client
with Client("sqlite:locks.db").lock("hello") as held: print("fencing token", held.fence)'
    pipx install --quiet /files/leasehold_cli-*manylinux*.whl
    takes_a_lock "The CLI from pipx" ~/.local/bin/leasehold "${RUN[@]}"
}

try_node() {
    install_packages nodejs npm
    echo '{ "private": true }' >package.json
    npm install --offline --no-audit --no-fund /files/leasehold-client-{,native-,native-linux-*-gnu-}[0-9]*.tgz
    takes_a_lock "Node $(node --version)" node --input-type=module -e 'import { Client } from "leasehold-client";
await new Client("sqlite:locks.db").withLock("hello", async (held) => console.log("fencing token " + held.fence));'
    npm install --offline --no-audit --no-fund /files/leasehold-cli-{,linux-*-gnu-}[0-9]*.tgz
    takes_a_lock "The CLI from npx" npx --offline leasehold-cli "${RUN[@]}"
}

try_java() {
    install_packages default-jdk-headless maven unzip
    unzip -q /files/leasehold-*-maven.zip -d repository
    readme_block java java | sed 's|redis://localhost:6379|sqlite:locks.db|' >Example.java
    cat >pom.xml <<POM
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>app</groupId><artifactId>app</artifactId><version>1</version>
  <repositories><repository><id>files</id><url>file://$PWD/repository</url></repository></repositories>
  <dependencies>$(readme_block java xml)</dependencies>
</project>
POM
    mvn --batch-mode --quiet org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies
    takes_a_lock "$(javac --version | sed s/javac/Java/)" java -cp 'target/dependency/*' Example.java
}

try_go() {
    local module
    install_packages golang-go unzip
    unzip -q /files/leasehold-*-goproxy.zip -d proxy
    module=$(readme_block go sh | sed -n 's/^go get //p')
    readme_block go go >main.go
    go mod init app
    GOPROXY=file://$PWD/proxy GONOSUMDB=${module%/embedded*} go get "$module"
    go build
    takes_a_lock "$(go env GOVERSION)" ./app
}

for part in cli python node java go; do
    cd "$(mktemp -d)"
    "try_$part"
done
for compiler in cc gcc clang rustc cargo; do
    if command -v "$compiler"; then
        echo "A runtime installed $compiler, so this run does not show that the packages work without it."
        exit 1
    fi
done
