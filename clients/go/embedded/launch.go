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
	busyRetryDelay, maxBusyAttempts = 10 * time.Millisecond, 1000
	// A temporary file cleaner may delete the executable after it is checked but before it starts.
	maxMissingAttempts = 3
)

// A location is somewhere that the executable can run from: a directory, or memory.
type location struct {
	name string
	run  func(p *program, start func(*exec.Cmd) error) error
}

// launch starts the executable from the first location that works.
func (p *program) launch(start func(*exec.Cmd) error) error {
	locations := dirLocations()
	if os.Getenv(cacheVariable) == "" {
		locations = append(locations, memoryLocations...)
	}
	return p.tryLocations(locations, start)
}

func (p *program) tryLocations(locations []location, start func(*exec.Cmd) error) error {
	var reasons []string
	for _, loc := range locations {
		err := loc.run(p, start)
		if err == nil || errors.Is(err, leasehold.ErrUnavailable) { // ErrUnavailable is not specific to this location
			return err
		}
		reasons = append(reasons, fmt.Sprintf("%s: %v", loc.name, err))
	}
	return fmt.Errorf("found no location to run the embedded executable from (%s). Set %s to a new directory where this user can "+
		"create and execute files, or install leasehold and set LEASEHOLD_PROGRAM to its path",
		strings.Join(reasons, "; "), cacheVariable)
}

// dirLocations returns the directories to try. They never include the working directory, which may
// be a source tree or be served publicly.
func dirLocations() []location {
	if named := os.Getenv(cacheVariable); named != "" {
		return []location{dirLocation(cacheVariable+"="+named, func() (string, error) { return configuredDir(named) })}
	}
	cache, cacheErr := os.UserCacheDir()
	return []location{
		dirLocation(strings.TrimSpace("user cache directory "+cache), func() (string, error) {
			if cacheErr != nil {
				return "", cacheErr
			}
			// Create the cache directory, which a new user does not have yet, but not a missing home
			// directory.
			if _, err := os.Stat(cache); errors.Is(err, fs.ErrNotExist) {
				if _, err := createSafeSubdir(filepath.Dir(cache), filepath.Base(cache), 0o700); err != nil {
					return "", err
				}
			}
			return createSafeSubdir(cache, "leasehold", 0o755)
		}),
		dirLocation("temporary directory "+os.TempDir(), func() (string, error) {
			return createSafeSubdir(os.TempDir(), "leasehold-"+userID(), 0o700)
		}),
	}
}

// dirLocation returns a location that runs the executable from the directory that prepare returns.
func dirLocation(name string, prepare func() (string, error)) location {
	once := func(p *program, start func(*exec.Cmd) error) error {
		dir, err := prepare()
		if err != nil {
			return err
		}
		path, err := p.unpackInto(dir)
		if err != nil {
			return err
		}
		if err = start(exec.Command(path)); errors.Is(err, fs.ErrPermission) {
			return fmt.Errorf("%w (the file system may be mounted noexec)", err)
		}
		return err
	}
	return location{name, func(p *program, start func(*exec.Cmd) error) error {
		for attempt := 1; ; attempt++ {
			switch err := once(p, start); {
			case isBusy(err) && attempt < maxBusyAttempts:
				time.Sleep(busyRetryDelay)
			case errors.Is(err, fs.ErrNotExist) && attempt < maxMissingAttempts:
			default:
				return err
			}
		}
	}}
}
