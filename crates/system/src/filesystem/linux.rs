//! Filesystem detection on Linux.

use std::io;
use std::path::Path;

use rustix::fs::{AtFlags, CWD, StatxFlags, statx};

use super::Filesystem;
use crate::files::name_by_descriptor;

/// Classifies the filesystem that contains an existing file.
pub fn of(path: &Path) -> io::Result<Filesystem> {
    #[expect(clippy::cast_sign_loss, reason = "a magic number is a pattern of bits")]
    let magic = rustix::fs::statfs(path)?.f_type as u64;
    Ok(classify(magic, || type_of(path)))
}

fn by_magic(magic: u64) -> Option<Filesystem> {
    let local = |name: &str| Filesystem::Local(name.to_owned());
    let doubtful = |name: &str| Filesystem::Doubtful(name.to_owned());
    let shared = |name: &str| Filesystem::Shared(name.to_owned());
    Some(match magic {
        0xef53 => local("ext4"),
        0x5846_5342 => local("xfs"),
        0x9123_683e => local("btrfs"),
        0x2fc1_2fc1 => local("zfs"),
        0xf2f5_2010 => local("f2fs"),
        // tmpfs and ramfs.
        0x0102_1994 | 0x8584_58f6 => Filesystem::InMemory,
        0x794c_7630 => Filesystem::Overlay,
        0x6969 => shared("NFS"),
        0x517b => shared("SMB"),
        0xff53_4d42 => shared("CIFS"),
        0xfe53_4d42 => shared("SMB2"),
        0x0102_1997 => shared("9P"),
        0x5346_414f | 0x6b41_4653 => shared("AFS"),
        0x7375_7245 => shared("Coda"),
        0x564c => shared("NCP"),
        0x00c3_6400 => shared("Ceph"),
        0x0bd0_0bd0 => shared("Lustre"),
        0x0116_1970 => shared("GFS2"),
        0x7461_636f => shared("OCFS2"),
        0x4750_4653 => shared("GPFS"),
        0x1983_0326 => shared("BeeGFS"),
        0xaad7_aaea => shared("PanFS"),
        0xbeef_dead => shared("StorNext"),
        0x2003_0528 => shared("OrangeFS"),
        0x0131_11a8 => shared("IBRIX"),
        0x6163_6673 => shared("ACFS"),
        0x6573_5546 => doubtful("FUSE"),
        0x786f_4256 => doubtful("VirtualBox shared folder"),
        0xbacb_acbc => doubtful("VMware shared folder"),
        0x7c7c_6673 => doubtful("Parallels shared folder"),
        0xa501_fcf5 => doubtful("VxFS"),
        _ => return None,
    })
}

/// Filesystem types that several machines share, and that lack their own magic number.
///
/// `virtiofs` and `fakeowner` expose a host directory inside a virtual machine, as Docker Desktop
/// does for bind mounts. Two containers can hold the same lock there
/// (<https://github.com/docker/for-mac/issues/7004>).
const SHARED_BY_MACHINES: [&str; 9] = [
    "virtiofs",
    "fakeowner",
    "fuse.sshfs",
    "fuse.glusterfs",
    "fuse.ceph-fuse",
    "fuse.juicefs",
    "fuse.mfs",
    "fuse.s3fs",
    "fuse.gcsfuse",
];

fn classify(magic: u64, find_type: impl FnOnce() -> Option<String>) -> Filesystem {
    // On some machines, statfs returns a sign-extended 32-bit number.
    let magic = magic & 0xffff_ffff;
    let unsure = match by_magic(magic) {
        None => Filesystem::Local(format!("filesystem {magic:#x}")),
        Some(doubtful @ Filesystem::Doubtful(_)) => doubtful,
        Some(sure) => return sure,
    };
    let shared = find_type().filter(|name| SHARED_BY_MACHINES.contains(&name.as_str()));
    shared.map_or(unsure, Filesystem::Shared)
}

/// The filesystem type, as `mount(8)` shows it.
fn type_of(path: &Path) -> Option<String> {
    let mount = mount_of(path)?.to_string();
    let mounts = std::fs::read("/proc/self/mountinfo").ok()?;
    let mounts = String::from_utf8_lossy(&mounts);
    let line = mounts.lines().find(|line| line.split(' ').next() == Some(mount.as_str()))?;
    // The type follows a lone dash (`proc_pid_mountinfo(5)`).
    Some(line.split_once(" - ")?.1.split(' ').next()?.to_owned())
}

/// Returns the id of the mount that contains a path, or `None` if the path does not exist.
#[must_use]
pub fn mount_of(path: &Path) -> Option<u64> {
    let found = statx(CWD, path, AtFlags::SYMLINK_NOFOLLOW, StatxFlags::MNT_ID).ok();
    let reported = found.filter(|found| found.stx_mask & StatxFlags::MNT_ID.bits() != 0);
    reported.map(|found| found.stx_mnt_id).or_else(|| mount_by_descriptor(path))
}

/// The fallback for kernels before Linux 5.8, and for old containers that block statx(2).
fn mount_by_descriptor(path: &Path) -> Option<u64> {
    let (_open, name) = name_by_descriptor(path).ok()?;
    let info = Path::new("/proc/self/fdinfo").join(name.file_name()?);
    let reported = std::fs::read_to_string(info).ok()?;
    reported.lines().find_map(|line| line.strip_prefix("mnt_id:")?.trim().parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn network_filesystems_are_shared_and_fuse_is_doubtful() {
        let of = |magic| classify(magic, || None);
        // NFS, SMB, CIFS, SMB2, 9P, Ceph, Lustre, BeeGFS.
        for magic in [
            0x6969,
            0x517b,
            0xff53_4d42,
            0xfe53_4d42,
            0x0102_1997,
            0x00c3_6400,
            0x0bd0_0bd0,
            0x1983_0326,
        ] {
            assert!(matches!(of(magic), Filesystem::Shared(_)), "{magic:x}");
        }
        assert_eq!(of(0xffff_ffff_ff53_4d42), Filesystem::Shared("CIFS".to_owned()));
        assert!(matches!(of(0x6573_5546), Filesystem::Doubtful(_)));
        assert_eq!(of(0xef53), Filesystem::Local("ext4".to_owned()));
        assert_eq!(of(0x0102_1994), Filesystem::InMemory);
        assert_eq!(of(0x794c_7630), Filesystem::Overlay);
    }

    /// Otherwise two containers in Docker Desktop can hold the same lock.
    #[test]
    fn a_directory_of_the_host_is_shared_in_a_virtual_machine() {
        let of = |magic, name: &str| classify(magic, || Some(name.to_owned()));
        assert_eq!(of(0x6573_5546, "virtiofs"), Filesystem::Shared("virtiofs".to_owned()));
        assert!(matches!(of(0x6573_5546, "fuse.ntfs-3g"), Filesystem::Doubtful(_)));
        assert_eq!(of(0x1234, "fakeowner"), Filesystem::Shared("fakeowner".to_owned()));
        assert_eq!(type_of(Path::new("/proc/self")).as_deref(), Some("proc"));
    }

    #[test]
    fn an_old_kernel_tells_the_same_mounts() {
        for path in ["/", "/proc", "/dev/null"].map(Path::new) {
            let reported = mount_of(path);
            assert!(
                reported.is_some() && mount_by_descriptor(path) == reported,
                "{}",
                path.display()
            );
        }
        assert_eq!(mount_by_descriptor(Path::new("/nowhere")), None);
    }
}
