package embedded

// This file chooses where to run the executable from, trying each location in turn.

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"leasehold"
)

const (
	cacheVariable = "LEASEHOLD_CACHE_DIR"
	// The file stays busy until any process that was forked while it was being written has called
	// exec.
	busyPause, busyTries = 10 * time.Millisecond, 1000
	// A temporary file cleaner may delete the executable after it is checked but before it starts.
	goneTries = 3
)

// A place is a location that the executable can run from: a directory, or memory.
type place struct {
	name string
	run  func(p *program, start func(*exec.Cmd) error) error
}

// launch starts the executable from the first place that works.
func (p *program) launch(start func(*exec.Cmd) error) error {
	places := folders()
	if os.Getenv(cacheVariable) == "" {
		places = append(places, memory...)
	}
	return p.tryPlaces(places, start)
}

func (p *program) tryPlaces(places []place, start func(*exec.Cmd) error) error {
	var reasons []string
	for _, place := range places {
		err := place.run(p, start)
		if err == nil || errors.Is(err, leasehold.ErrUnavailable) { // ErrUnavailable is not specific to this place
			return err
		}
		reasons = append(reasons, fmt.Sprintf("%s: %v", place.name, err))
	}
	return fmt.Errorf("found no location to run the embedded executable from (%s). Set %s to a new directory where this user can "+
		"create and execute files, or install leasehold and set LEASEHOLD_PROGRAM to its path",
		strings.Join(reasons, "; "), cacheVariable)
}

// folders returns the directories to try. They never include the working directory, which may be a
// source tree or be served publicly.
func folders() []place {
	if named := os.Getenv(cacheVariable); named != "" {
		return []place{inFolder(cacheVariable+"="+named, func() (string, error) { return namedFolder(named) })}
	}
	cache, cacheErr := os.UserCacheDir()
	return []place{
		inFolder(strings.TrimSpace("user cache directory "+cache), func() (string, error) {
			if cacheErr != nil {
				return "", cacheErr
			}
			// Create the cache directory, which a new user does not have yet, but not a missing home
			// directory.
			if _, err := os.Stat(cache); errors.Is(err, fs.ErrNotExist) {
				if _, err := folderBelow(filepath.Dir(cache), filepath.Base(cache), 0o700); err != nil {
					return "", err
				}
			}
			return folderBelow(cache, "leasehold", 0o755)
		}),
		inFolder("temporary directory "+os.TempDir(), func() (string, error) {
			return folderBelow(os.TempDir(), "leasehold-"+userID(), 0o700)
		}),
	}
}

// inFolder returns a place that runs the executable from the directory that prepare returns.
func inFolder(name string, prepare func() (string, error)) place {
	once := func(p *program, start func(*exec.Cmd) error) error {
		folder, err := prepare()
		if err != nil {
			return err
		}
		path, err := p.unpackInto(folder)
		if err != nil {
			return err
		}
		if err = start(exec.Command(path)); errors.Is(err, fs.ErrPermission) {
			return fmt.Errorf("%w (the file system may be mounted noexec)", err)
		}
		return err
	}
	return place{name, func(p *program, start func(*exec.Cmd) error) error {
		for try := 1; ; try++ {
			switch err := once(p, start); {
			case isBusy(err) && try < busyTries:
				time.Sleep(busyPause)
			case errors.Is(err, fs.ErrNotExist) && try < goneTries:
			default:
				return err
			}
		}
	}}
}
