package leasehold

import (
	"io"
	"os"
	"os/exec"
	"syscall"
)

// createNoWindow is CREATE_NO_WINDOW from Microsoft's "Process Creation Flags".
const createNoWindow = 0x08000000

// isolate starts the child with its own hidden console. Ctrl-C and closing a console affect every
// process attached to it, and the application still needs its locks while it shuts down.
//
// It also makes the child's stdin handle non-inheritable. os.Pipe creates inheritable handles, and
// although Go does not pass them to other children, a C library might. The child would then not see
// EOF on stdin.
func isolate(cmd *exec.Cmd, input io.Writer) {
	cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: createNoWindow}
	if file, ok := input.(*os.File); ok {
		// If this fails, the child still releases each hold one TTL after the client last queried it.
		_ = syscall.SetHandleInformation(syscall.Handle(file.Fd()), syscall.HANDLE_FLAG_INHERIT, 0)
	}
}
