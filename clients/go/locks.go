package leasehold

import (
	"context"
	"slices"
	"time"
)

// WithLock waits for the lock, calls work with the fencing token, and releases the lock when work
// returns or panics.
//
// The context of work ends if ctx ends or the lock is lost. The lock is kept until work returns,
// also after the end of ctx. WithLock returns the error of work, joined with [ErrLost] after a loss.
func (c *Client) WithLock(ctx context.Context, key string, work func(ctx context.Context, fence uint64) error, options ...Option) error {
	return c.block(ctx, onKey("acquire", key), options, func(h *Hold) error {
		return work(h.Context(), h.Fence())
	})
}

// WithLocks is [Client.WithLock] for several keys. It takes all or none, and such calls never
// deadlock with each other. The loss of one key ends the context.
func (c *Client) WithLocks(ctx context.Context, keys []string, work func(ctx context.Context, fences map[string]uint64) error, options ...Option) error {
	return c.block(ctx, acquireAll(keys), options, func(h *Hold) error {
		return work(h.Context(), h.Fences())
	})
}

// Acquire waits for the lock. The context limits only the wait: call [Hold.Release].
func (c *Client) Acquire(ctx context.Context, key string, options ...Option) (*Hold, error) {
	return c.acquire(ctx, onKey("acquire", key), options)
}

// TryAcquire is [Client.Acquire], but returns [ErrNotAcquired] if the lock is not free.
func (c *Client) TryAcquire(ctx context.Context, key string, options ...Option) (*Hold, error) {
	return c.acquire(ctx, onKey("acquire", key, field{"wait_ms", millis(0)}), options)
}

// AcquireAll is [Client.Acquire] for several keys. It takes all or none.
func (c *Client) AcquireAll(ctx context.Context, keys []string, options ...Option) (*Hold, error) {
	return c.acquire(ctx, acquireAll(keys), options)
}

func acquireAll(keys []string) *request {
	return newRequest("acquire_all", field{"keys", slices.Clone(keys)})
}

// WithAny is [Client.WithLock] for a pool. It takes the first of the keys that is free, and passes
// that key to work. The wait notices no deadlock, also if ctx holds all the keys.
func (c *Client) WithAny(ctx context.Context, keys []string, work func(ctx context.Context, key string, fence uint64) error, options ...Option) error {
	return c.block(ctx, acquireAny(keys), options, func(h *Hold) error {
		return work(h.Context(), h.Key(), h.Fence())
	})
}

// AcquireAny is [Client.Acquire] for a pool, as in [Client.WithAny]. [Hold.Key] names the member.
func (c *Client) AcquireAny(ctx context.Context, keys []string, options ...Option) (*Hold, error) {
	return c.acquire(ctx, acquireAny(keys), options)
}

func acquireAny(keys []string) *request {
	return newRequest("acquire_any", field{"keys", slices.Clone(keys)})
}

// Adopt continues the hold of a token from [Hold.Detach]. It returns [ErrLost] if that has ended.
func (c *Client) Adopt(ctx context.Context, key, token string) (*Hold, error) {
	return c.acquire(ctx, onKey("adopt", key, field{"token", token}), nil)
}

// Take asks for a permit of a rate such as "100/s", which all callers of the key share. A refusal
// is no error. With [Wait], the callers of a client get their permits in order.
func (c *Client) Take(ctx context.Context, key, rate string, options ...Option) (Decision, error) {
	d, err := query[struct {
		Decision
		RetryMs int64 `json:"retry_after_ms"`
		ResetMs int64 `json:"reset_after_ms"`
	}](ctx, c, onKey("take", key, field{"rate", rate}, field{"wait_ms", millis(0)}), options...)
	d.RetryAfter = time.Duration(d.RetryMs) * time.Millisecond
	d.ResetAfter = time.Duration(d.ResetMs) * time.Millisecond
	return d.Decision, err
}
