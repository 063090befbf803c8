package leasehold

// This file contains fencing token checks for local files and for Redis.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
)

// FenceCheck records a fencing token for a file, so that writes with smaller tokens are rejected
// from now on. Call it before reading a file that you will replace with [Client.FenceWrite]. It
// returns [ErrStale] if the file has already seen a greater token.
func (c *Client) FenceCheck(ctx context.Context, path string, fence uint64) error {
	path, err := absolutePath(path)
	if err == nil {
		_, err = query[any](ctx, c, newRequest("fence_check", field{"path", path}, field{"fence", fence}))
	}
	return err
}

// FenceWrite atomically replaces a file's contents, unless the file has seen a greater fencing
// token. The greatest token is stored next to it, in a file with the suffix ".fence". All writers
// must use fenced writes, and must run on the same machine.
//
//	err := client.WithLock(ctx, "report", func(ctx context.Context, fence uint64) error {
//		return client.FenceWrite(ctx, "report.csv", fence, []byte("id,cents\n"))
//	})
//
// It returns [ErrStale] if the token is rejected, and [ErrInvalid] if the directory is not
// writable. After [ErrUnavailable] or [ErrClosed], the file may still be replaced.
//
// Once the write has started, canceling ctx does not interrupt the call, because an abandoned write
// could complete after the caller's next one.
func (c *Client) FenceWrite(ctx context.Context, path string, fence uint64, contents []byte) error {
	path, err := absolutePath(path)
	if err != nil {
		return err
	}
	// Pass the contents in a file, because protocol lines are limited in size. Create it next to the
	// target, because a container image may have no temporary directory.
	dir, _ := filepath.Split(path)
	from, err := os.CreateTemp(dir, ".leasehold-*")
	if err == nil {
		defer os.Remove(from.Name())
		_, err = from.Write(contents)
		err = errors.Join(err, from.Close())
	}
	if err != nil {
		return fmt.Errorf("%w: cannot write a temporary file next to %q: %w. Check that the directory exists and is writable", ErrInvalid, path, err)
	}
	if err = ctx.Err(); err == nil {
		r := newRequest("fence_write", field{"path", path}, field{"fence", fence}, field{"from", from.Name()})
		_, err = query[any](context.WithoutCancel(ctx), c, r)
	}
	return err
}

// absolutePath resolves path here, because the child does not follow [os.Chdir]. It uses
// [filepath.Abs] only on Windows, because other systems do not resolve "link/.." lexically.
func absolutePath(path string) (string, error) {
	switch {
	case path == "":
		return "", fmt.Errorf("%w: the file path is empty", ErrInvalid)
	case filepath.IsAbs(path):
		return path, nil
	case runtime.GOOS == "windows":
		return filepath.Abs(path)
	}
	dir, err := os.Getwd()
	if err != nil {
		return "", fmt.Errorf("%w: cannot resolve %q: %w. Pass an absolute path", ErrInvalid, path, err)
	}
	return dir + "/" + path, nil
}

// RedisFenceKey returns the Redis key that stores the greatest fencing token for key. Pass it as
// the first key to [RedisFenceScript]. Both keys map to the same Redis Cluster slot.
//
// It returns [ErrInvalid] if that is impossible, because key is empty or contains "}" without a
// hash tag.
func RedisFenceKey(key string) (string, error) {
	_, rest, _ := strings.Cut(key, "{")
	if tag, _, isClosed := strings.Cut(rest, "}"); isClosed && tag != "" {
		return "leasehold:fence:tagged:" + key, nil
	}
	if key == "" || strings.Contains(key, "}") {
		return "", fmt.Errorf("%w: key %q is empty, or contains a closing brace without a hash tag. "+
			"Use a different key, or choose the fence key yourself", ErrInvalid, key)
	}
	return "leasehold:fence:{" + key + "}", nil
}

var redisStalePattern = regexp.MustCompile(`STALEFENCE:? (fence|token) \d+, greatest \d+`)

// RedisFenceError translates the error that your Redis driver returned for [RedisFenceScript]. If
// the script rejected the token, the result also matches [ErrStale]. Any other error, or nil, is
// returned unchanged.
func RedisFenceError(err error) error {
	if err != nil && redisStalePattern.MatchString(err.Error()) {
		return fmt.Errorf("%w: Redis rejected the write: %w", ErrStale, err)
	}
	return err
}
