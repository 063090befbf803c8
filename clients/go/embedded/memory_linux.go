package embedded

// This file runs the executable from a sealed memfd, without writing it to disk.

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"unsafe"
)

// These constants from linux/memfd.h and linux/fcntl.h are missing from package syscall.
const (
	mfdCloexec, mfdAllowSealing, mfdExec = 0x1, 0x2, 0x10

	addSeals = 1033
	allSeals = 0x1 | 0x2 | 0x4 | 0x8 // F_SEAL_SEAL, F_SEAL_SHRINK, F_SEAL_GROW and F_SEAL_WRITE
)

// memoryLocations is the fallback for a container that has no writable directory, or only noexec
// mounts.
var memoryLocations = []location{{"in memory", (*program).runFromMemory}}

func (p *program) runFromMemory(start func(*exec.Cmd) error) error {
	// Without a real /proc, the path below could lead to any file.
	const procMagic = 0x9fa0
	var proc syscall.Statfs_t
	if syscall.Statfs("/proc/self/fd", &proc) != nil || proc.Type != procMagic {
		return errors.New("/proc is not mounted")
	}
	file, err := createInMemory()
	if err != nil {
		return err
	}
	defer file.Close()
	if err := p.writeTo(file); err != nil {
		return err
	}
	if _, _, errno := syscall.Syscall(syscall.SYS_FCNTL, file.Fd(), addSeals, allSeals); errno != 0 {
		return os.NewSyscallError("fcntl", errno)
	}
	// The first extra file becomes file descriptor 3 in the child.
	return start(&exec.Cmd{Path: "/proc/self/fd/3", Args: []string{programName}, ExtraFiles: []*os.File{file}})
}

func createInMemory() (*os.File, error) {
	memfdCreate, isKnown := map[string]uintptr{"amd64": 319, "arm64": 279}[runtime.GOARCH]
	if !isKnown {
		return nil, fmt.Errorf("memfd_create is not supported on %s", runtime.GOARCH)
	}
	name := []byte(programName + "\x00")
	create := func(flags uintptr) (uintptr, syscall.Errno) {
		fd, _, errno := syscall.Syscall(memfdCreate, uintptr(unsafe.Pointer(&name[0])), flags, 0)
		return fd, errno
	}
	fd, errno := create(mfdCloexec | mfdAllowSealing | mfdExec)
	if errno == syscall.EINVAL { // Linux before 6.3 rejects MFD_EXEC, and does not need it
		fd, errno = create(mfdCloexec | mfdAllowSealing)
	}
	if errno != 0 {
		return nil, os.NewSyscallError("memfd_create", errno)
	}
	return os.NewFile(fd, programName), nil
}
