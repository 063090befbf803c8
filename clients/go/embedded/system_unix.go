//go:build unix

package embedded

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
)

const (
	programSuffix = ""
	othersWrite   = 0o022
)

func userID() string { return strconv.Itoa(os.Geteuid()) }

func resolve(path string) (string, error) { return filepath.EvalSymlinks(path) }

func isBusy(err error) bool { return errors.Is(err, syscall.ETXTBSY) }

func checkOwner(path string, info fs.FileInfo) error {
	if owner := int(info.Sys().(*syscall.Stat_t).Uid); owner != 0 && owner != os.Geteuid() {
		return fmt.Errorf("%s is owned by user %d, who could replace the executable", path, owner)
	}
	return nil
}

// checkDir fails if another user can replace a directory's contents. In a sticky directory,
// other users can only add entries. That is harmless for ancestors of the executable's directory,
// because that directory's owner is checked too.
func checkDir(path string, mayBeSticky bool) error {
	info, err := os.Lstat(path)
	switch {
	case err != nil:
		return err
	case !info.IsDir():
		return fmt.Errorf("%s is not a directory", path)
	case info.Mode()&othersWrite != 0 && !(mayBeSticky && info.Mode()&fs.ModeSticky != 0):
		return fmt.Errorf("other users can write to %s (mode %o) and could replace the executable. If you trust them, use %s",
			path, info.Mode().Perm(), filepath.Join(path, "leasehold-"+userID()))
	}
	return checkOwner(path, info)
}

func isSafeProgram(info fs.FileInfo) bool {
	return checkOwner(info.Name(), info) == nil && info.Mode()&othersWrite == 0 && info.Mode()&0o100 != 0
}
