package embedded

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// The functions in this file create and check the directories that the executable is unpacked into.
// They return paths without symbolic links, so that a path cannot be redirected after it is
// checked.

// configuredDir creates and checks the directory that the user configured. The user is responsible
// for its ancestors.
func configuredDir(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	if err := makeDirAll(path); err != nil {
		return "", err
	}
	if path, err = resolveOwn(path); err != nil {
		return "", err
	}
	return path, checkDir(path, true)
}

// createSafeSubdir creates a directory in parent. It fails if another user could replace that
// directory or any of its ancestors.
func createSafeSubdir(parent, name string, mode fs.FileMode) (string, error) {
	parent, err := safePath(parent)
	if err != nil {
		return "", err
	}
	path := filepath.Join(parent, name)
	if err := makeDir(path, mode); err != nil {
		return "", err
	}
	if path, err = resolveOwn(path); err != nil {
		return "", err
	}
	return safePath(path)
}

// resolveOwn resolves path, but rejects another user's symlink, which could point to any directory.
func resolveOwn(path string) (string, error) {
	info, err := os.Lstat(path)
	if err == nil {
		err = checkOwner(path, info)
	}
	if err != nil {
		return "", err
	}
	return resolve(path)
}

// safePath resolves path, and checks that directory and all its ancestors.
func safePath(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err == nil {
		path, err = resolve(path)
	}
	for ancestor := path; err == nil; ancestor = filepath.Dir(ancestor) {
		if err = checkDir(ancestor, true); ancestor == filepath.Dir(ancestor) {
			break
		}
	}
	return path, err
}

// makeDir creates a directory, and writes nothing if path exists. It overrides the umask, so
// that other users can run an executable that root unpacked into an image.
func makeDir(path string, mode fs.FileMode) error {
	if _, err := os.Lstat(path); err == nil {
		return nil
	}
	err := os.Mkdir(path, mode)
	if err == nil {
		err = os.Chmod(path, mode)
	}
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}

func makeDirAll(path string) error {
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) && path != filepath.Dir(path) {
		if err := makeDirAll(filepath.Dir(path)); err != nil {
			return err
		}
	}
	return makeDir(path, 0o755)
}
