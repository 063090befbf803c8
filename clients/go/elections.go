package leasehold

import "context"

// A Leadership is the hold of an elected leader. Release resigns.
type Leadership struct{ *Hold }

// Lead waits until this client is the leader, and then calls work as [Client.WithLock] does.
// Followers see the note, which may be an address.
func (c *Client) Lead(ctx context.Context, key, note string, work func(ctx context.Context, fence uint64) error, options ...Option) error {
	return c.block(ctx, request{"op": "campaign", "key": key, "note": note}, options, func(h *Hold) error {
		return work(h.Context(), h.Fence())
	})
}

// Campaign waits until this client is the leader. The context limits only the wait.
func (c *Client) Campaign(ctx context.Context, key, note string, options ...Option) (*Leadership, error) {
	h, err := c.acquire(ctx, request{"op": "campaign", "key": key, "note": note}, options)
	if err != nil {
		return nil, err
	}
	return &Leadership{h}, nil
}

// Proclaim changes the note of the leader.
func (l *Leadership) Proclaim(ctx context.Context, note string) error {
	if err := l.Err(); err != nil {
		return err
	}
	return l.pipe.call(ctx, request{"op": "proclaim", "hold": l.numbers[0], "note": note}, into(new(any)))
}

// Leader returns the present leader, or nil.
func (c *Client) Leader(ctx context.Context, key string) (*Party, error) {
	return query[*Party](ctx, c, request{"op": "leader", "key": key})
}

// Observe is [Client.Watch] for an election. Its events are "leads", "vacant", "missed" and "trouble".
func (c *Client) Observe(ctx context.Context, key string, handle func(Event) error) error {
	return c.follow(ctx, request{"op": "observe", "key": key}, handle)
}
