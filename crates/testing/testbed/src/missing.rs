//! Locates required programs, and says which package to install if one is missing.

use std::env;
use std::path::PathBuf;

use crate::kept::home;

/// The path of a program that a test needs.
#[must_use]
pub fn require(program: &str, package: &str) -> PathBuf {
    // Debian installs servers in directories that are only in root's PATH.
    let places = env::var_os("PATH").unwrap_or_default();
    env::split_paths(&places)
        .chain(["/usr/sbin".into(), "/sbin".into(), "/usr/local/sbin".into()])
        .map(|place| place.join(program))
        .find(|path| path.is_file())
        .unwrap_or_else(|| {
            panic!(
                "`{program}` is not installed, and this test is nothing without it: \
                 `apt-get install {package}`, or run `./test --install`"
            )
        })
}

/// Returns the path of a program from conda-forge, such as `conda("postgresql=18", "psql")`.
/// `./test` installs the package if the crate's `test-needs.txt` lists `conda:postgresql=18`.
#[must_use]
pub fn conda(package: &str, program: &str) -> PathBuf {
    // A server's system user may not have access to the repository.
    let prefix = home().join(format!("conda-{}", package.replace('=', "-")));
    let path = prefix.join("bin").join(program);
    assert!(
        path.is_file(),
        "`{program}` of {package} is not installed, and this test is nothing without it: \
         `micromamba create -p {} -c conda-forge {package}`, or run `./test --install`",
        prefix.display()
    );
    path
}
