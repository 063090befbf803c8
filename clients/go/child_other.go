//go:build !windows

package leasehold

import (
	"io"
	"os/exec"
)

// isolate is a no-op outside Windows, where the child ignores signals sent to its process group and
// other children do not inherit its stdin.
func isolate(*exec.Cmd, io.Writer) {}
