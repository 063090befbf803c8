// Package embedded bundles the executable that a leasehold client runs as its child process. Import
// it for its side effect, with the blank identifier. Your binary includes only the executable for
// its own GOOS and GOARCH.
//
// The executable is unpacked once, and its SHA-256 hash is verified before each start. It is
// unpacked into LEASEHOLD_CACHE_DIR if that variable is set. Otherwise the package tries the user's
// cache directory and then the temporary directory. If neither works, on Linux it runs the
// executable from memory, which requires /proc.
//
// Config.Command and LEASEHOLD_PROGRAM take precedence over the bundled executable. If this package
// has none for the platform, the client searches PATH.
package embedded

import (
	"fmt"
	"os/exec"
	"runtime"

	"leasehold"
)

// carried is the executable for this platform, or nil. tools/go-modules.sh generates one file per
// platform, which calls carry before init runs.
var carried *program

//lint:ignore U1000 the generated files call it
func carry(gzipped, sha256 string) bool {
	carried = &program{gzipped, sha256}
	return true
}

func init() {
	if carried == nil {
		leasehold.RegisterProgram(nil)
	} else {
		leasehold.RegisterProgram(carried.launch)
	}
}

// Unpack unpacks the executable as a client would, and returns its path. Call it while building a
// container image, or run this module's unpack command, so that the application needs no writable
// directory.
//
// It returns [leasehold.ErrProgram] if there is no executable for this platform, or no usable
// directory.
func Unpack() (path string, err error) {
	if carried == nil {
		return "", fmt.Errorf("%w: this build of the embedded package has no executable for %s/%s. "+
			"Install leasehold and set LEASEHOLD_PROGRAM to its path", leasehold.ErrProgram, runtime.GOOS, runtime.GOARCH)
	}
	err = carried.tryLocations(dirLocations(), func(cmd *exec.Cmd) error {
		path = cmd.Path
		_, err := exec.LookPath(path) // fails on a noexec mount
		return err
	})
	if err != nil {
		return "", fmt.Errorf("%w: %w", leasehold.ErrProgram, err)
	}
	return path, nil
}
