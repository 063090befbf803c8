package leasehold

// This file keeps the locks that a transaction's work takes until the transaction ends. Otherwise
// the next holder would read the data before the commit.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// waitInTransaction limits the default wait, because a kept lock can deadlock with row locks.
const waitInTransaction = 30 * time.Second

// UntilCommit sets whether a lock that is taken inside a [Transaction] is kept until the transaction
// ends, which is the default. Pass false for a lock that guards no rows, to release it at once.
func UntilCommit(isKept bool) Option {
	return Option{keptOps, "until_commit", isKept}
}

// OutsideEffect declares that a rollback cannot undo the work of an idempotency key or a job, as with
// a card payment. The call is then allowed inside a [Transaction], and is recorded at once.
func OutsideEffect() Option { return Option{recordedOps, "outside_effect", true} }

const (
	keptOps     = "acquire acquire_all acquire_any"
	recordedOps = "begin idempotent"
)

// A lockMode contains the options that must match for a kept lock to be reused.
type lockMode struct{ shared, slots, storedSlots, units, sequence any }

// A keptKey is one key of a lease. It is either idle in a scope, or lent to one of the work's holds.
type keptKey struct {
	client *Client
	lease  *Hold
	index  int
	mode   lockMode
	inUse  *atomic.Int32 // the number of the lease's keys that are still needed
}

func (k *keptKey) name() string { return k.lease.keys[k.index] }

// A scope tracks the locks of one transaction, and is carried by the work's context.
type scope struct {
	*scopeTree
	outer         *scope
	readsSnapshot bool
	isEnded       bool
	idle          []*keptKey
	used          map[*Hold]bool // the transaction must not commit if one of these leases is lost
}

// A scopeTree is shared by a transaction and those nested in it. Its mutex guards their scopes.
type scopeTree struct {
	mu    sync.Mutex
	waits map[*context.CancelFunc][]string // the calls that wait in the store, with their keys
}

type scopeKey struct{}

// scopeOf returns the innermost open transaction that ctx comes from, or nil.
func scopeOf(ctx context.Context) *scope {
	s, _ := ctx.Value(scopeKey{}).(*scope)
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if open := s.open(); len(open) > 0 {
		return open[0]
	}
	return nil
}

// newScope returns the scope for a transaction on keys. As for [holdOf], a transaction with a
// [context.WithoutCancel] context is not nested.
func newScope(ctx context.Context, c *Client, keys []string) (*scope, error) {
	s := &scope{outer: scopeOf(ctx), used: map[*Hold]bool{}}
	if s.outer == nil || holdOf(ctx) == nil {
		s.outer, s.scopeTree = nil, &scopeTree{waits: map[*context.CancelFunc][]string{}}
		return s, nil
	}
	s.scopeTree = s.outer.scopeTree
	s.mu.Lock()
	defer s.mu.Unlock()
	if found, _ := s.find(c, keys); found != nil {
		return nil, notReusableError(found[0])
	}
	return s, nil
}

// open returns the scopes that have not ended, from s outward. The caller must hold s.mu, as for find,
// keep and lend.
func (s *scope) open() (scopes []*scope) {
	for ; s != nil; s = s.outer {
		if !s.isEnded {
			scopes = append(scopes, s)
		}
	}
	return scopes
}

// find splits keys into those that are idle in an open scope and the rest.
func (s *scope) find(c *Client, keys []string) (found []*keptKey, missing []string) {
	var idle []*keptKey
	for _, open := range s.open() {
		idle = append(idle, open.idle...)
	}
	for _, key := range keys {
		if i := slices.IndexFunc(idle, func(k *keptKey) bool { return k.client == c && k.name() == key }); i < 0 {
			missing = append(missing, key)
		} else if !slices.Contains(found, idle[i]) {
			found = append(found, idle[i])
		}
	}
	return found, missing
}

// keep makes keys idle in the innermost open scope, and reports whether there is one. It interrupts
// the calls that wait for these keys, because the store would not grant them.
func (s *scope) keep(keys []*keptKey) bool {
	open := s.open()
	if len(open) == 0 {
		return false
	}
	open[0].idle = append(open[0].idle, keys...)
	for wake, wanted := range s.waits {
		if slices.ContainsFunc(keys, func(k *keptKey) bool { return slices.Contains(wanted, k.name()) }) {
			(*wake)()
		}
	}
	return true
}

// handBack keeps keys, or releases them if every enclosing transaction has ended.
func (s *scope) handBack(keys []*keptKey) (err error) {
	s.mu.Lock()
	isKept := s.keep(keys)
	s.mu.Unlock()
	for _, k := range keys {
		if !isKept && k.inUse.Add(-1) == 0 {
			err = errors.Join(err, k.lease.Release())
		}
	}
	return err
}

// end passes the idle locks to the enclosing transaction, or releases them. A lock that is still in
// use stays held until its own release.
func (s *scope) end() {
	s.mu.Lock()
	idle := s.idle
	s.idle, s.isEnded = nil, true
	for wake := range s.waits {
		(*wake)()
	}
	s.mu.Unlock()
	_ = s.handBack(idle) // the database has already decided the outcome
}

func (s *scope) loss() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for lease := range s.used {
		if err := lease.Err(); err != nil {
			return err
		}
	}
	return nil
}

// take reuses the kept locks that r asks for, and acquires the others. If the transaction ends
// meanwhile, it continues as an ordinary call.
func (s *scope) take(ctx, parent context.Context, c *Client, r *request) (*Hold, error) {
	keys, several := r.get("keys").([]string)
	if !several {
		keys = []string{r.key}
	}
	mode := lockMode{r.get("shared"), r.get("slots"), r.get("stored_slots"), r.get("units"), r.get("sequence")}
	if mode.units == 1 {
		mode.units = nil
	}
	var acquired []*keptKey
	for began := time.Now(); ; {
		own := *r
		own.fields = slices.Clone(r.fields)
		wait, isLimited := r.get("wait_ms").(int64)
		if isLimited {
			own.set("wait_ms", max(wait-time.Since(began).Milliseconds(), 0))
		}

		s.mu.Lock()
		isOpen := s.keep(acquired)
		found, missing := s.find(c, keys)
		if !isOpen || r.isReleasedAtOnce && found == nil {
			s.mu.Unlock()
			_ = s.handBack(acquired)
			return c.requestLease(ctx, parent, &own)
		}
		if r.op == "acquire_any" && found != nil {
			found, missing = found[:1], nil
		}
		err := checkReuse(found, mode)
		if ctx.Err() != nil {
			err = ctx.Err()
		} else if missing != nil && slices.ContainsFunc(s.open(), func(s *scope) bool { return s.readsSnapshot }) {
			err = insideError("cannot lock %q inside a MySQL transaction, which may read data from before the lock. "+
				"Pass all keys to Transaction, or use sql.LevelReadCommitted. If this lock guards no rows, pass UntilCommit(false)", missing)
		}
		if err != nil || found != nil && missing == nil {
			defer s.mu.Unlock()
			if err != nil {
				return nil, err
			}
			return s.lend(parent, found), nil
		}
		waiting, wake := context.WithCancel(ctx)
		s.waits[&wake] = missing
		s.mu.Unlock()

		if several {
			own.set("keys", missing)
		}
		if own.isWaitImplied = !isLimited && !r.hasWaitOption; own.isWaitImplied {
			own.set("wait_ms", millis(max(waitInTransaction-time.Since(began), 0)))
		}
		lease, err := c.requestLease(waiting, context.Background(), &own)
		s.mu.Lock()
		delete(s.waits, &wake)
		s.mu.Unlock()
		wake()
		if acquired = nil; err == nil {
			inUse := new(atomic.Int32)
			inUse.Store(int32(len(lease.keys)))
			for i := range lease.keys {
				acquired = append(acquired, &keptKey{c, lease, i, mode, inUse})
			}
		} else if ctx.Err() != nil || !errors.Is(err, context.Canceled) {
			return nil, err
		}
	}
}

// lend returns a hold on idle keys, whose Release hands them back.
func (s *scope) lend(parent context.Context, keys []*keptKey) *Hold {
	h := &Hold{pipe: keys[0].lease.pipe, outer: holdOf(parent), lender: s, borrowed: keys}
	h.ctx, h.cancel = context.WithCancelCause(parent)
	for _, k := range keys {
		h.keys, h.fences = append(h.keys, k.name()), append(h.fences, k.lease.fences[k.index])
		h.exclusive = h.exclusive || k.lease.exclusive
		if k.lease.pipe == h.pipe {
			h.numbers = append(h.numbers, k.lease.numbers[k.index])
		}
		for _, open := range s.open() {
			open.used[k.lease] = true
			open.idle = slices.DeleteFunc(open.idle, func(idle *keptKey) bool { return idle == k })
		}
	}
	for _, k := range keys {
		context.AfterFunc(k.lease.ctx, func() { h.Remaining() })
	}
	return h
}

// checkReuse returns an error if one of keys is lost, or cannot serve a request in the given mode.
func checkReuse(keys []*keptKey, mode lockMode) error {
	for _, k := range keys {
		if err := k.lease.Err(); err != nil {
			return err
		}
		if k.mode != mode && (k.mode != lockMode{} || mode != lockMode{shared: true}) {
			return notReusableError(k)
		}
	}
	return nil
}

func notReusableError(k *keptKey) error {
	return fmt.Errorf("%w: the enclosing transaction keeps an earlier lock on %q until it ends, and this call cannot reuse it. "+
		"Lock the key exclusively each time, or pass UntilCommit(false) to the earlier call", ErrNested, k.name())
}

// insideError rejects a call because it is made inside a transaction.
func insideError(format string, arguments ...any) error {
	return &TransactionError{"open", fmt.Errorf("%w: %s", ErrTransaction, fmt.Sprintf(format, arguments...))}
}

func jobInsideError(key string) error {
	return insideError("job %q is used inside a transaction, so it would stay done after a rollback. "+
		"Finish the transaction inside the job's work. If a rollback cannot undo the work, as with an email, pass OutsideEffect()", key)
}
