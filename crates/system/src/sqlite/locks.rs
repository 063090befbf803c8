//! Makes SQLite use open file description locks (OFD, fcntl(2)) instead of POSIX locks.
//!
//! A POSIX lock belongs to the process, so it does not exclude a second copy of SQLite in the same
//! process, such as Python's `sqlite3`, and any `close` of the file drops it. That copy would
//! delete the active log, or truncate the shared memory that we have mapped. OFD locks have neither
//! problem. They also conflict with POSIX locks on the same bytes, so they still exclude earlier
//! releases and the SQLite shell.
//!
//! SQLite has no option for this, but lets an application replace its system calls. The
//! replacements affect only the files passed to [`use_ofd_locks`].
//!
//! macOS has had OFD locks with the same semantics since 10.11 (Apple's `fcntl(2)`). There, SQLite
//! chooses a locking style per filesystem, and uses POSIX locks on local ones.

#![expect(unsafe_code, reason = "the system calls of SQLite are functions of C")]

use std::cell::Cell;
use std::collections::BTreeSet;
use std::ffi::{CStr, c_char, c_int, c_short, c_void};
use std::os::fd::{AsRawFd as _, IntoRawFd as _, OwnedFd, RawFd};
use std::path::Path;
use std::sync::{Mutex, MutexGuard, Once, PoisonError};

use libsqlite3_sys as ffi;
use rustix::fs::{Dev, Mode, OFlags, RawMode, Stat, fstat};
use rustix::io::Errno;

/// A database or its shared memory. SQLite expects all its descriptors for a file to share locks,
/// so every connection gets the same descriptor.
struct OpenFile {
    inode: (Dev, u64),
    data: OwnedFd,
    /// A second open file description, which holds the locks. If `data` held them, its memory
    /// mapping would keep them alive in a forked child.
    locks: OwnedFd,
    users: usize,
}

struct OpenFiles {
    databases: BTreeSet<Vec<u8>>,
    files: Vec<OpenFile>,
}

/// This uses the `std` mutex, which can be unlocked in a forked child.
static OPEN: Mutex<OpenFiles> =
    Mutex::new(OpenFiles { databases: BTreeSet::new(), files: Vec::new() });

thread_local! {
    static FORKING: Cell<Option<MutexGuard<'static, OpenFiles>>> = const { Cell::new(None) };
}

fn open_files() -> MutexGuard<'static, OpenFiles> {
    OPEN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Uses OFD locks from now on for the database at this real path and for its shared memory.
pub(super) fn use_ofd_locks(path: &Path) {
    static REPLACED: Once = Once::new();
    REPLACED.call_once(replace_system_calls);
    open_files().databases.insert(path.as_os_str().as_encoded_bytes().to_vec());
}

fn replace_system_calls() {
    // Replace `open` last, because the other two must know every descriptor that it returns.
    let calls =
        [(c"fcntl", fcntl as *const ()), (c"close", close as _), (c"open", open as *const ())];
    // SAFETY: A VFS is never freed. Each function's signature matches how os_unix.c calls it.
    unsafe {
        libc::pthread_atfork(Some(before_fork), Some(after_fork), Some(in_child));
        let vfs = ffi::sqlite3_vfs_find(c"unix".as_ptr());
        let Some(replace) = vfs.as_ref().and_then(|vfs| vfs.xSetSystemCall) else { return };
        for (name, call) in calls {
            let call = std::mem::transmute::<*const (), unsafe extern "C" fn()>(call);
            replace(vfs, name.as_ptr(), Some(call));
        }
    }
}

fn inode(found: &Stat) -> (Dev, u64) {
    (found.st_dev, found.st_ino)
}

/// Runs a lock command on the whole file, and returns whether it succeeded.
fn lock_all(file: &OwnedFd, command: c_int, kind: impl TryInto<c_short>) -> bool {
    let l_type = kind.try_into().unwrap_or_default();
    let mut lock = libc::flock { l_type, l_whence: 0, l_start: 0, l_len: 0, l_pid: 0 };
    // SAFETY: The descriptor is open, and lock commands take a `flock`.
    unsafe { libc::fcntl(file.as_raw_fd(), command, &raw mut lock) == 0 }
}

impl OpenFiles {
    fn open(&mut self, path: &CStr, flags: OFlags, mode: Mode) -> Result<RawFd, Errno> {
        let known = rustix::fs::lstat(path).ok().map(|found| inode(&found));
        if let Some(file) = self.files.iter_mut().find(|file| Some(file.inode) == known) {
            file.users += 1;
            return Ok(file.data.as_raw_fd());
        }
        let data = rustix::fs::open(path, flags, mode)?;
        let fd = data.as_raw_fd();
        // The store rejects a read-only file anyway. SQLite rejects descriptors 0 to 2 and retries.
        // Linux before 3.15 has no OFD locks.
        let is_writable = flags.contains(OFlags::RDWR);
        if !is_writable || fd < 3 || !lock_all(&data, libc::F_OFD_GETLK, libc::F_RDLCK) {
            return Ok(data.into_raw_fd());
        }
        let locks = rustix::fs::open(path, flags - OFlags::CREATE - OFlags::EXCL, mode)?;
        let found = inode(&fstat(&data)?);
        if found != inode(&fstat(&locks)?) {
            // The file was replaced between the two opens. SQLite retries after this error.
            return Err(Errno::INTR);
        }
        self.files.push(OpenFile { inode: found, data, locks, users: 1 });
        Ok(fd)
    }

    /// Returns whether the descriptor is one of ours.
    fn close(&mut self, fd: RawFd) -> bool {
        let Some(file) = self.of(fd) else { return false };
        file.users -= 1;
        if file.users == 0 {
            lock_all(&file.locks, libc::F_OFD_SETLK, libc::F_UNLCK);
        }
        // Closing would drop the POSIX locks of another copy of SQLite in this process, so keep a
        // file open until it has no locks at all.
        let is_unused = |file: &OpenFile| lock_all(&file.locks, libc::F_OFD_SETLK, libc::F_WRLCK);
        self.files.retain(|file| file.users > 0 || !is_unused(file));
        true
    }

    fn of(&mut self, fd: RawFd) -> Option<&mut OpenFile> {
        self.files.iter_mut().find(|file| file.data.as_raw_fd() == fd)
    }
}

unsafe extern "C" fn open(path: *const c_char, flags: c_int, mode: c_int) -> c_int {
    // SAFETY: SQLite passes a C string.
    let path = unsafe { CStr::from_ptr(path) };
    let flags = OFlags::from_bits_retain(flags.cast_unsigned());
    let mode = Mode::from_bits_retain(RawMode::try_from(mode).unwrap_or_default());
    let name = path.to_bytes();
    let names = [name, name.strip_suffix(b"-shm").unwrap_or(name)];
    let is_ours = names.iter().any(|name| open_files().databases.contains(*name));
    let opened = if is_ours {
        open_files().open(path, flags, mode)
    } else {
        rustix::fs::open(path, flags, mode).map(OwnedFd::into_raw_fd)
    };
    opened.unwrap_or_else(|error| {
        nix::errno::Errno::set_raw(error.raw_os_error());
        -1
    })
}

unsafe extern "C" fn close(fd: c_int) -> c_int {
    let is_ours = open_files().close(fd);
    // SAFETY: SQLite owns the descriptor and is closing it.
    if is_ours { 0 } else { unsafe { libc::close(fd) } }
}

/// SQLite calls this as a variadic function, which stable Rust cannot define.
///
/// Most ABIs pass a variadic argument like a fixed one. Apple's Arm ABI passes it on the stack,
/// like a ninth fixed argument (Apple, "Writing ARM64 code for Apple platforms"), so six registers
/// are skipped there.
unsafe extern "C" fn fcntl(
    fd: c_int,
    command: c_int,
    #[cfg(all(target_vendor = "apple", target_arch = "aarch64"))] _x2: usize,
    #[cfg(all(target_vendor = "apple", target_arch = "aarch64"))] _x3: usize,
    #[cfg(all(target_vendor = "apple", target_arch = "aarch64"))] _x4: usize,
    #[cfg(all(target_vendor = "apple", target_arch = "aarch64"))] _x5: usize,
    #[cfg(all(target_vendor = "apple", target_arch = "aarch64"))] _x6: usize,
    #[cfg(all(target_vendor = "apple", target_arch = "aarch64"))] _x7: usize,
    argument: *mut c_void,
) -> c_int {
    let replacement = match command {
        libc::F_GETLK => Some(libc::F_OFD_GETLK),
        libc::F_SETLK => Some(libc::F_OFD_SETLK),
        libc::F_SETLKW => Some(libc::F_OFD_SETLKW),
        _ => None,
    };
    let locks = open_files().of(fd).map(|file| file.locks.as_raw_fd());
    // SAFETY: SQLite passes its own `flock` with these commands. It does not close `fd` during the
    // call, so `locks` stays open.
    unsafe {
        let Some((locks, command)) = locks.zip(replacement) else {
            return libc::fcntl(fd, command, argument);
        };
        (*argument.cast::<libc::flock>()).l_pid = 0;
        libc::fcntl(locks, command, argument)
    }
}

extern "C" fn before_fork() {
    let _ = FORKING.try_with(|forking| forking.set(Some(open_files())));
}

extern "C" fn after_fork() {
    let _ = FORKING.try_with(Cell::take);
}

/// Closes the lock descriptors in a forked child. The child inherits OFD locks, and would otherwise
/// keep the write lock if its parent died in a transaction.
extern "C" fn in_child() {
    let Ok(Some(mut open)) = FORKING.try_with(Cell::take) else { return };
    for file in open.files.drain(..) {
        drop(file.locks);
        // Leak it, because connections inherited from the parent still refer to this descriptor.
        let _ = file.data.into_raw_fd();
    }
}
