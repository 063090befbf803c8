package embedded

// This file unpacks the executable and verifies its checksum.

import (
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

const (
	programName = "leasehold-pipe"
	tempPrefix  = "unpacking-"
	// A temporary file this old was left behind by a process that was killed.
	abandonedAfter = time.Hour
)

// A program is a compressed executable and the hex SHA-256 hash of its uncompressed bytes.
type program struct{ gzipped, sha256 string }

// unpackMu prevents several clients in one process from writing the same file at once.
var unpackMu sync.Mutex

// unpackInto returns the executable's path under dir, unpacking it unless an intact copy is
// there.
func (p *program) unpackInto(dir string) (string, error) {
	dir = filepath.Join(dir, p.sha256)
	if err := makeDir(dir, 0o755); err != nil {
		return "", err
	}
	if err := checkDir(dir, false); err != nil {
		return "", err
	}
	path := filepath.Join(dir, programName+programSuffix)
	unpackMu.Lock()
	defer unpackMu.Unlock()
	if p.isIntactAt(path) {
		return path, nil
	}
	removeAbandoned(dir)
	// On Windows, the rename fails if another process has just unpacked and started the same file.
	if err := p.replace(path); err != nil && !p.isIntactAt(path) {
		return "", err
	}
	return path, nil
}

// isIntactAt reports whether path is an intact copy of the executable that no other user can modify.
func (p *program) isIntactAt(path string) bool {
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() || !isSafeProgram(info) {
		return false
	}
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	return p.copyChecked(io.Discard, file) == nil
}

// replace writes the executable to path through a temporary file. It needs no fsync, because a file
// truncated by a crash fails its next check.
func (p *program) replace(path string) error {
	temp, err := os.CreateTemp(filepath.Dir(path), tempPrefix)
	if err != nil {
		return err
	}
	defer os.Remove(temp.Name())
	if err := errors.Join(p.writeTo(temp), temp.Close()); err != nil {
		return err
	}
	if err := os.Chmod(temp.Name(), 0o755); err != nil {
		return err
	}
	return os.Rename(temp.Name(), path)
}

func (p *program) writeTo(file io.Writer) error {
	content, err := gzip.NewReader(strings.NewReader(p.gzipped))
	if err != nil {
		return fmt.Errorf("the embedded executable is corrupt: %w", err)
	}
	return p.copyChecked(file, content)
}

func (p *program) copyChecked(to io.Writer, from io.Reader) error {
	hash := sha256.New()
	if _, err := io.Copy(io.MultiWriter(to, hash), from); err != nil {
		return err
	}
	if found := hex.EncodeToString(hash.Sum(nil)); found != p.sha256 {
		return fmt.Errorf("the executable is corrupt: its SHA-256 is %s, expected %s", found, p.sha256)
	}
	return nil
}

func removeAbandoned(dir string) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		info, err := entry.Info()
		if err == nil && strings.HasPrefix(entry.Name(), tempPrefix) && time.Since(info.ModTime()) > abandonedAfter {
			_ = os.Remove(filepath.Join(dir, entry.Name()))
		}
	}
}
