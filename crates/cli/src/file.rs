//! Writes output files atomically, so an existing file remains until the new one is complete.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use crate::exit::{self, Failure};

/// Checks that the file passed to `option` is writable, so that an error appears before the work
/// starts.
pub(crate) fn check(option: &str, file: &Path) -> Result<(), Failure> {
    let try_it = || {
        if file.is_dir() {
            return Err(ErrorKind::IsADirectory.into());
        }
        if must_write_in_place(file) {
            return Ok(());
        }
        // Try a real write, because access(2) allows root even writes that the filesystem rejects.
        let temp_path = temp_path(file);
        fs::write(&temp_path, "")?;
        fs::remove_file(&temp_path)
    };
    try_it().map_err(|error| cannot_write(option, file, &error))
}

/// Atomically replaces the file passed to `option`. Links, devices and pipes are written in place.
pub(crate) fn write(option: &str, file: &Path, text: &str) -> Result<(), Failure> {
    let written = if must_write_in_place(file) {
        fs::write(file, text)
    } else {
        let temp_path = temp_path(file);
        let written = fs::write(&temp_path, text).and_then(|()| fs::rename(&temp_path, file));
        // Remove the partial file, which would keep a full disk full.
        written.inspect_err(|_| drop(fs::remove_file(&temp_path)))
    };
    written.map_err(|error| cannot_write(option, file, &error))
}

fn cannot_write(option: &str, file: &Path, error: &io::Error) -> Failure {
    let file = file.display();
    let message = format!("cannot write {file}: {error}. Choose a different file with {option}");
    Failure::new(exit::USAGE, message)
}

/// Whether the file is a link, a device or a pipe, which must not be replaced. Otherwise, root
/// could replace the machine's `/dev/null` by passing it to `--svg`.
///
/// Links are opened rather than resolved first, so that the kernel can reject one that another user
/// planted in /tmp (`protected_symlinks` in proc(5)).
fn must_write_in_place(file: &Path) -> bool {
    fs::symlink_metadata(file).is_ok_and(|it| !it.is_file() && !it.is_dir())
}

/// The temporary file's path. It does not end in `.prom`, so `node_exporter` ignores it.
fn temp_path(file: &Path) -> PathBuf {
    file.with_added_extension(std::process::id().to_string())
}

#[cfg(test)]
mod tests {
    use std::fs::{self, OpenOptions};
    use std::io::Read as _;
    use std::os::unix::fs::{MetadataExt as _, symlink};
    use std::process::Command;

    /// Otherwise, root could replace `/dev/null` with an SVG file.
    #[test]
    fn a_pipe_and_a_link_stay_what_they_are() {
        let folder = tempfile::tempdir().unwrap();
        let [pipe, link, file] = ["pipe", "link", "file"].map(|name| folder.path().join(name));
        assert!(Command::new("mkfifo").arg(&pipe).status().unwrap().success());
        // On Linux, opening a pipe for both reading and writing does not block.
        let mut reader = OpenOptions::new().read(true).write(true).open(&pipe).unwrap();
        fs::write(&file, "old").unwrap();
        symlink(&file, &link).unwrap();
        let behind = || fs::metadata(&file).unwrap().ino();
        let before = behind();
        for path in [&pipe, &link] {
            super::check("--svg", path).unwrap();
            super::write("--svg", path, "new").unwrap();
        }
        assert!(!fs::metadata(&pipe).unwrap().is_file() && link.is_symlink());
        assert_eq!(behind(), before, "the file behind a link is written, and not replaced");
        let mut text = [0; 3];
        reader.read_exact(&mut text).unwrap();
        assert_eq!((&text, fs::read(&file).unwrap().as_slice()), (b"new", &b"new"[..]));
    }

    #[test]
    fn a_file_that_cannot_be_written_leaves_nothing() {
        let folder = tempfile::tempdir().unwrap();
        // The temporary file can be written, but cannot replace a directory.
        let file = folder.path().join("a.svg");
        fs::create_dir(&file).unwrap();
        assert!(super::write("--svg", &file, "<svg/>").is_err());
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }
}
