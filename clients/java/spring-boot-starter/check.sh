#!/usr/bin/env bash
# Lints the starter, and runs its tests on Spring Boot 3.5 and then, with the same classes, on Spring Boot 4.
# It uses the program of `cargo build --workspace --all-features`, and needs redis-server, a JDK 17 and Maven.
# The tests of leasehold.jdbc are here too, because they share the drivers and the servers of clients/databases.sh.
# The arguments go to Maven, as in `check.sh -Dtest=ShutdownTest`.
set -euo pipefail
cd "$(dirname "$0")/../../.."
[[ -n ${TEST_POSTGRES_PORT-} ]] || exec clients/databases.sh clients/java/spring-boot-starter/check.sh "$@"

LEASEHOLD=$(realpath -m "${LEASEHOLD:-${CARGO_TARGET_DIR:-target}/debug/leasehold}")
[[ -e $LEASEHOLD ]] || cargo build --locked --workspace --all-features
export LEASEHOLD_PROGRAM=$LEASEHOLD
unset LEASEHOLD_STORE
# These JVMs end before an optimising compiler would pay off.
export MAVEN_OPTS="${MAVEN_OPTS:-} -XX:TieredStopAtLevel=1 -XX:+UseSerialGC"

corpus=$PWD/clients/corpus
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/java"
cp -R clients/cases "$work"
tar -C clients/java --exclude target -c pom.xml README.md REFERENCE.md checkstyle.xml src/main spring-boot-starter \
    examples/spring-boot/{pom.xml,src/main} | tar -C "$work/java" -x
cd "$work/java"

# In this build, leasehold:leasehold is the client without a program. try-package.sh uses the real artifact.
version=$(sed -n 's/^  <version>\(.*\)<.*/\1/p' pom.xml)
mkdir without-program all
project() { # project ARTIFACT CONTENT
    echo "<project><modelVersion>4.0.0</modelVersion>
        <groupId>leasehold</groupId><artifactId>$1</artifactId><version>$version</version>$2</project>"
}
project leasehold "$(sed -n '/^  <properties>/,/^  <\/properties>/p; /^  <build>/,/^  <\/build>/p' pom.xml)
    <dependencies><dependency>
        <groupId>leasehold</groupId><artifactId>leasehold-client</artifactId><version>$version</version>
    </dependency></dependencies>" >without-program/pom.xml
project all "<packaging>pom</packaging><modules>
    $(printf '<module>../%s</module>' . without-program spring-boot-starter examples/spring-boot)</modules>" >all/pom.xml

build() { mvn --batch-mode --quiet --file all -Dsurefire.failIfNoSpecifiedTests=false "$@" test; }
build --activate-profiles starter-lint "$@"
# The applications of the corpus run with the class path of the tests.
classes=$work/corpus:$(sed -n 's/.*"surefire.test.class.path" value="\([^"]*\)".*/\1/p; T; q' \
    spring-boot-starter/target/surefire-reports/*.xml)
javac -proc:none -parameters -cp "$classes" -d "$work/corpus" "$corpus"/spring/{.,support}/*.java
"$corpus/run.sh" spring java -XX:TieredStopAtLevel=1 -cp "$classes" '{name}'
if [[ -n ${LEASEHOLD_SKIP_NIGHTLY-} ]]; then
    echo "The starter works on Spring Boot 3.5. Spring Boot 4 is tested nightly."
    exit
fi
build --activate-profiles boot-4 --projects :leasehold-spring-boot-starter --also-make "$@"
grep -q '"boot.version" value="4' spring-boot-starter/target/surefire-reports/*.xml
echo "The starter works on Spring Boot 3.5 and 4."
