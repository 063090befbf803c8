//! A Windows job object, which is a set of processes. Any process that a member starts also becomes
//! a member, unless its parent is a packaged app.
#![expect(unsafe_code, reason = "std knows no job objects")]
#![cfg_attr(not(feature = "program"), expect(dead_code, reason = "the tree needs the rest"))]

use std::io;
use std::os::windows::io::{AsHandle, AsRawHandle as _, BorrowedHandle, OwnedHandle, RawHandle};
use std::process::Child;
use std::ptr::{null, null_mut};

use windows_sys::Win32::Foundation::FALSE;
use windows_sys::Win32::System::Diagnostics::ToolHelp::{
    CreateToolhelp32Snapshot, TH32CS_SNAPTHREAD, THREADENTRY32, Thread32First, Thread32Next,
};
use windows_sys::Win32::System::JobObjects::{
    AssignProcessToJobObject, CreateJobObjectW, JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE,
    JOBOBJECT_BASIC_ACCOUNTING_INFORMATION, JOBOBJECT_EXTENDED_LIMIT_INFORMATION,
    JobObjectBasicAccountingInformation, JobObjectBasicProcessIdList,
    JobObjectExtendedLimitInformation, QueryInformationJobObject, SetInformationJobObject,
    TerminateJobObject,
};
use windows_sys::Win32::System::Threading::{OpenThread, ResumeThread, THREAD_SUSPEND_RESUME};

use crate::win32::{checked, owned, size};

/// The exit code of a killed member, matching what a shell reports after KILL.
pub(crate) const KILLED_EXIT_CODE: i32 = 137;

#[derive(Debug)]
pub(crate) struct JobObject(OwnedHandle);

impl JobObject {
    pub(crate) fn new() -> io::Result<Self> {
        // SAFETY: The call returns a new handle, which no child inherits.
        unsafe { owned(CreateJobObjectW(null(), null())) }.map(Self)
    }

    /// Makes Windows kill all members when the job's last handle is closed.
    pub(crate) fn kill_on_close(self) -> io::Result<Self> {
        let mut limits = JOBOBJECT_EXTENDED_LIMIT_INFORMATION::default();
        limits.BasicLimitInformation.LimitFlags = JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE;
        let (class, size) =
            (JobObjectExtendedLimitInformation, size::<JOBOBJECT_EXTENDED_LIMIT_INFORMATION>());
        // SAFETY: The structure and its size match the class.
        checked(unsafe {
            SetInformationJobObject(self.raw(), class, (&raw const limits).cast(), size)
        })?;
        Ok(self)
    }

    pub(crate) fn add(&self, process: RawHandle) -> io::Result<()> {
        // SAFETY: The call takes no pointer, and checks both handles.
        checked(unsafe { AssignProcessToJobObject(self.raw(), process) })
    }

    /// Adds a child that was started with `CREATE_SUSPENDED` and then resumes it, so that it is a
    /// member before it can start other processes.
    pub(crate) fn add_and_resume(&self, child: &Child) -> io::Result<()> {
        self.add(child.as_raw_handle())?;
        // SAFETY: The call returns a new handle.
        let threads = unsafe { owned(CreateToolhelp32Snapshot(TH32CS_SNAPTHREAD, 0)) }?;
        let (mut next, mut resumed) =
            (Thread32First as unsafe extern "system" fn(_, _) -> _, false);
        loop {
            let mut entry = THREADENTRY32 { dwSize: size::<THREADENTRY32>(), ..Default::default() };
            // SAFETY: The snapshot is open, and the entry's size is set.
            if let Err(end) = checked(unsafe { next(threads.as_raw_handle(), &raw mut entry) }) {
                return if resumed { Ok(()) } else { Err(end) };
            }
            next = Thread32Next;
            if entry.th32OwnerProcessID == child.id() {
                // SAFETY: The first call returns a new handle, which is the second call's only
                // argument.
                resumed |= unsafe {
                    owned(OpenThread(THREAD_SUSPEND_RESUME, FALSE, entry.th32ThreadID))
                        .is_ok_and(|thread| ResumeThread(thread.as_raw_handle()) != u32::MAX)
                };
            }
        }
    }

    pub(crate) fn kill(&self) -> io::Result<()> {
        // SAFETY: The call takes no pointer.
        checked(unsafe { TerminateJobObject(self.raw(), KILLED_EXIT_CODE.cast_unsigned()) })
    }

    pub(crate) fn is_empty(&self) -> io::Result<bool> {
        let mut counts = JOBOBJECT_BASIC_ACCOUNTING_INFORMATION::default();
        let (class, size) =
            (JobObjectBasicAccountingInformation, size::<JOBOBJECT_BASIC_ACCOUNTING_INFORMATION>());
        let into = (&raw mut counts).cast();
        // SAFETY: The structure and its size match the class.
        checked(unsafe { QueryInformationJobObject(self.raw(), class, into, size, null_mut()) })?;
        Ok(counts.ActiveProcesses == 0)
    }

    /// The ids of up to 256 members.
    pub(crate) fn members(&self) -> io::Result<Vec<u32>> {
        /// `JOBOBJECT_BASIC_PROCESS_ID_LIST`, with room for its list.
        #[repr(C)]
        struct List {
            all: u32,
            listed: u32,
            ids: [usize; 256],
        }
        let mut list = List { all: 0, listed: 0, ids: [0; 256] };
        let (class, into) = (JobObjectBasicProcessIdList, (&raw mut list).cast());
        // SAFETY: The structure matches the class.
        checked(unsafe {
            QueryInformationJobObject(self.raw(), class, into, size::<List>(), null_mut())
        })?;
        let ids = list.ids.into_iter().take(list.listed as usize);
        Ok(ids.filter_map(|id| id.try_into().ok()).collect())
    }

    fn raw(&self) -> RawHandle {
        self.0.as_raw_handle()
    }
}

impl From<OwnedHandle> for JobObject {
    fn from(handle: OwnedHandle) -> Self {
        Self(handle)
    }
}

impl AsHandle for JobObject {
    fn as_handle(&self) -> BorrowedHandle<'_> {
        self.0.as_handle()
    }
}
