#!/usr/bin/env bash
# Lints, tests and packs the client outside the checkout, and then checks the starter for Spring Boot.
# It uses the program of `cargo build --workspace --all-features`, and needs redis-server, a JDK 17
# and Maven. As root, it also tests the packaged program with other users and with mounts.
set -euo pipefail
cd "$(dirname "$0")/../.."
[[ -n ${TEST_POSTGRES_PORT-} ]] || exec clients/databases.sh clients/java/check.sh "$@"

LEASEHOLD=$(realpath -m "${LEASEHOLD:-${CARGO_TARGET_DIR:-target}/debug/leasehold}")
export LEASEHOLD
[[ -e $LEASEHOLD ]] || cargo build --locked --workspace --all-features

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tar -C clients --exclude target -c java cases mixed | tar -C "$work" -x
# For Checkstyle.
cp -R docs/examples/java "$work/java/examples/guides"
cp -R clients/corpus "$work/java/examples/corpus"

# This JVM ends before an optimising compiler would pay off.
MAVEN_OPTS="${MAVEN_OPTS:-} -XX:TieredStopAtLevel=1 -XX:+UseSerialGC" mvn --batch-mode --no-transfer-progress \
    --activate-profiles lint --file "$work/java" package

clients/java/spring-boot-starter/check.sh

# The starter's tests have fetched this driver.
version=$(sed -n '/<artifactId>postgresql</{n;s/ *<[^>]*>//gp}' clients/java/spring-boot-starter/pom.xml)
export CLASSPATH="$work/guides:$work/java/target/*:$HOME/.m2/repository/org/postgresql/postgresql/$version/*"
javac -Xlint:all,-path -Werror -d "$work/guides" docs/examples/java/*.java clients/corpus/java/*.java
LEASEHOLD_PROGRAM=$LEASEHOLD docs/examples/run.py java -XX:TieredStopAtLevel=1 '{Name}Example'
LEASEHOLD_PROGRAM=$LEASEHOLD clients/corpus/run.sh java java -XX:TieredStopAtLevel=1 '{name}'
