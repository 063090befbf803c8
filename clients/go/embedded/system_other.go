//go:build !unix

package embedded

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// Windows is the only non-Unix system with an executable. Its per-user directories are protected by
// access control lists, which are not checked here.

const (
	programSuffix = ".exe"
	// sharingViolation is ERROR_SHARING_VIOLATION from Microsoft's "System Error Codes".
	sharingViolation = syscall.Errno(32)
)

func userID() string { return os.Getenv("USERNAME") }

func resolve(path string) (string, error) { return path, nil }

// isBusy reports whether the file is in use, because another process is renaming it or a virus
// scanner is reading it.
func isBusy(err error) bool { return errors.Is(err, sharingViolation) }

func checkOwner(string, fs.FileInfo) error { return nil }

func checkDir(string, bool) error { return nil }

func isSafeProgram(fs.FileInfo) bool { return true }
