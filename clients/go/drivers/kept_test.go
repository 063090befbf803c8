package drivers

// This file tests locks, idempotency keys and jobs that are used inside a transaction's work.

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"testing"
	"time"

	"leasehold"
)

var errRollback = errors.New("roll back")

func nothing(context.Context, uint64) error { return nil }

// An inside is a scene whose transactions have their own keys, so that only inner locks exclude them.
type inside struct{ scene[*sql.Tx] }

func newInside(t *testing.T, kind string) inside {
	t.Parallel()
	s := inside{scene[*sql.Tx]{T: t, server: newServer(t, kind), client: openClient(t)}}
	s.ctx, s.cancel = context.WithTimeout(background, 90*time.Second)
	t.Cleanup(s.cancel)
	s.db = leasehold.SQL(s.admin, s.dialect, nil)
	s.want(s.db.CreateTables(s.ctx), nil)
	return s
}

func (s inside) transact(work func(context.Context, *sql.Tx) error) error {
	return leasehold.Transaction(s.ctx, s.client, s.db, []string{"outer" + s.key},
		func(ctx context.Context, tx *sql.Tx, _ map[string]uint64) error { return work(ctx, tx) })
}

// commit runs steps in a transaction that must commit.
func (s inside) commit(steps func(context.Context)) {
	s.Helper()
	s.want(s.transact(func(ctx context.Context, _ *sql.Tx) error { steps(ctx); return nil }), nil)
}

// another returns a scene for a transaction on a second pool.
func (s inside) another(ctx context.Context, key string) inside {
	pool := s.open()
	s.Cleanup(func() { pool.Close() })
	s.ctx, s.key, s.db = ctx, key, leasehold.SQL(pool, s.dialect, nil)
	return s
}

func (s inside) wantHeld(key string, isHeld bool) {
	s.Helper()
	err := s.client.WithLock(background, key, nothing, leasehold.Wait(0))
	if isHeld {
		s.want(err, leasehold.ErrNotAcquired)
	} else {
		s.want(err, nil)
	}
}

func (s inside) awaitWaiter(key string) {
	s.key = key
	s.waitUntil(func(status leasehold.Status) bool { return len(status.Waiters) > 0 })
}

func (s inside) deposit(ctx context.Context, tx *sql.Tx) error {
	return s.client.WithLock(ctx, "account", func(ctx context.Context, _ uint64) error {
		var n int
		if err := tx.QueryRowContext(ctx, "SELECT n + 1 FROM counter").Scan(&n); err != nil {
			return err
		}
		return errOf(tx.ExecContext(ctx, fmt.Sprint("UPDATE counter SET n = ", n)))
	})
}

func (s inside) balance() (n int) {
	s.want(s.admin.QueryRow("SELECT n FROM counter").Scan(&n), nil)
	return n
}

func TestInnerLockLosesNoUpdate(t *testing.T) {
	for _, kind := range []string{"POSTGRES", "MYSQL", "MARIADB"} {
		t.Run(kind, func(t *testing.T) {
			s, results := newInside(t, kind), make(chan error, 12)
			s.db = leasehold.SQL(s.admin, s.dialect, &sql.TxOptions{Isolation: sql.LevelReadCommitted})
			for i := range cap(results) {
				own := s
				own.key = fmt.Sprint(i)
				go func() { results <- own.transact(s.deposit) }()
			}
			for range cap(results) {
				s.want(<-results, nil)
			}
			s.equal(s.balance(), 12)
		})
	}
}

func TestInnerLocksAreKeptUntilTheEnd(t *testing.T) {
	s, keys := newInside(t, "SQLITE"), []string{"a", "b", "c", "member"}
	for _, end := range []func() error{func() error { return nil }, func() error { return errRollback }, func() error { panic(errRollback) }} {
		func() {
			defer func() {
				if cause := recover(); cause != nil {
					s.equal(cause, errRollback)
				}
			}()
			_ = s.transact(func(ctx context.Context, _ *sql.Tx) error {
				first := check(s.client.TryAcquire(context.WithoutCancel(ctx), "a"))
				s.want(first.Release(), nil)
				s.want(first.Context().Err(), context.Canceled)
				all := check(s.client.AcquireAll(ctx, []string{"c", "a", "b"}))
				s.equal(all.Key(), "c")
				s.equal(all.Fences()["a"], first.Fence())
				s.want(all.Release(), nil)
				for range 2 {
					s.want(check(s.client.AcquireAny(ctx, []string{"member"})).Release(), nil)
				}
				s.want(s.client.WithLock(ctx, "b", func(ctx context.Context, _ uint64) error {
					s.want(s.client.WithLock(ctx, "b", nothing), leasehold.ErrNested)
					return s.client.WithLock(ctx, "c", nothing, leasehold.Shared())
				}), nil)
				for _, key := range keys {
					s.wantHeld(key, true)
				}
				return end()
			})
		}()
		for _, key := range keys {
			s.wantHeld(key, false)
		}
	}
}

func TestInnerLockInAnotherModeIsRejected(t *testing.T) {
	s := newInside(t, "POSTGRES")
	s.commit(func(ctx context.Context) {
		s.want(s.client.WithLock(ctx, "outer-read", nothing, leasehold.Shared()), nil)
		s.want(s.client.WithLock(ctx, "outer-read", nothing), leasehold.ErrNested)
		s.want(s.another(ctx, "-read").transact(s.deposit), leasehold.ErrNested)
		s.want(s.client.WithLock(ctx, "outer", nothing), leasehold.ErrNested)
		s.want(errOf(s.client.AcquireAll(ctx, nil)), leasehold.ErrInvalid)
	})
}

func TestLostInnerLockRollsBack(t *testing.T) {
	s := newInside(t, "SQLITE")
	for _, when := range []string{"after its block", "in its block", "while still held"} {
		inner := s
		lose := inner.closable()
		s.problem(s.transact(func(ctx context.Context, tx *sql.Tx) error {
			s.want(inner.deposit(ctx, tx), nil)
			switch when {
			case "after its block":
				return inner.client.Close()
			case "in its block":
				return inner.client.WithLock(ctx, "account", func(ctx context.Context, _ uint64) error { lose(ctx); return nil })
			}
			lose(check(inner.client.Acquire(ctx, "account")).Context())
			return nil
		}), leasehold.ErrStale, "lost")
		s.equal(s.balance(), 0)
	}
}

func TestInnerLockWaitsThirtySecondsByDefault(t *testing.T) {
	s, unlimited := newInside(t, "SQLITE"), make(chan error, 1)
	busy := check(s.client.Acquire(s.ctx, "busy"))
	s.commit(func(ctx context.Context) {
		go func() { unlimited <- s.client.WithLock(ctx, "busy", nothing, leasehold.Wait(leasehold.Forever)) }()
		s.awaitWaiter("busy")
		s.want(errOf(s.client.TryAcquire(ctx, "busy")), leasehold.ErrNotAcquired)
		s.want(s.client.WithLock(ctx, "busy", nothing), leasehold.ErrNotAcquired)
		s.want(busy.Release(), nil)
		s.want(<-unlimited, nil)
	})
}

func TestGoroutinesOfTheWorkTakeTurns(t *testing.T) {
	s, results := newInside(t, "SQLITE"), make(chan error, 8)
	s.want(s.transact(func(ctx context.Context, tx *sql.Tx) error {
		first := check(s.client.Acquire(ctx, "account"))
		for range cap(results) {
			go func() { results <- s.deposit(ctx, tx) }()
		}
		s.awaitWaiter("account")
		err := first.Release()
		for range cap(results) {
			err = errors.Join(err, <-results)
		}
		return err
	}), nil)
	s.equal(s.balance(), 8)
}

func TestCallerIsOrdinaryAfterTheTransaction(t *testing.T) {
	s, waited := newInside(t, "SQLITE"), make(chan error, 1)
	var later context.Context
	var hold *leasehold.Hold
	s.commit(func(ctx context.Context) {
		later = context.WithoutCancel(ctx)
		s.want(check(s.client.AcquireAll(ctx, []string{"a", "b"})).Release(), nil)
		hold = check(s.client.Acquire(ctx, "a"))
		go func() { waited <- s.client.WithLock(later, "a", nothing) }()
		s.awaitWaiter("a")
	})
	s.want(hold.Err(), nil)
	s.wantHeld("a", true)
	s.want(hold.Release(), nil)
	s.want(<-waited, nil)
	s.wantHeld("a", false)
	s.wantHeld("b", false)
	s.want(errOf(leasehold.Idempotent(later, s.client, "id", func(context.Context, uint64) (int, error) { return 1, nil })), nil)
	s.want(s.client.Migrate(later, "job", "v1", nothing), nil)
}

func TestNestedTransactionHandsItsLocksToTheOuterOne(t *testing.T) {
	s, results := newInside(t, "POSTGRES"), make(chan error, 6)
	s.commit(func(ctx context.Context) {
		for i := range cap(results) {
			inner := s.another(ctx, fmt.Sprint(i))
			go func() { results <- inner.transact(s.deposit) }()
		}
		for range cap(results) {
			s.want(<-results, nil)
		}
		s.wantHeld("account", true)
	})
	s.wantHeld("account", false)
	s.equal(s.balance(), 6)
}

func TestBackgroundTransactionWaitsForTheCommit(t *testing.T) {
	s, result := newInside(t, "POSTGRES"), make(chan error, 1)
	s.want(s.transact(func(ctx context.Context, tx *sql.Tx) error {
		s.want(s.deposit(ctx, tx), nil)
		later := s.another(context.WithoutCancel(ctx), "later")
		go func() { result <- later.transact(s.deposit) }()
		s.awaitWaiter("account")
		return nil
	}), nil)
	s.want(<-result, nil)
	s.equal(s.balance(), 2)
}

func TestInnerLockIsRejectedUnderAMySQLSnapshot(t *testing.T) {
	for _, kind := range []string{"MYSQL", "MARIADB"} {
		t.Run(kind, func(t *testing.T) {
			s := newInside(t, kind)
			s.want(s.transact(s.deposit), leasehold.ErrTransaction)
			s.commit(func(ctx context.Context) {
				s.want(s.client.WithLock(ctx, "mail", nothing, leasehold.UntilCommit(false)), nil)
			})

			conn := check(s.admin.Conn(s.ctx))
			defer conn.Close()
			check(conn.ExecContext(s.ctx, "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED"))
			s.db = leasehold.SQL(conn, s.dialect, &sql.TxOptions{Isolation: sql.LevelRepeatableRead})
			s.want(s.transact(s.deposit), leasehold.ErrTransaction)
			s.db = leasehold.SQL(conn, s.dialect, nil)
			s.want(s.transact(func(ctx context.Context, tx *sql.Tx) error {
				rows := check(tx.QueryContext(ctx, "SELECT n FROM counter")) // the connection is busy
				s.want(errors.Join(s.client.WithLock(ctx, "account", nothing), rows.Close()), nil)
				return s.deposit(ctx, tx)
			}), nil)
			s.equal(s.balance(), 1)
		})
	}
}

func TestInnerLockCanBeReleasedAtOnce(t *testing.T) {
	s := newInside(t, "SQLITE")
	s.commit(func(ctx context.Context) {
		s.want(s.client.WithLock(ctx, "a", nothing, leasehold.UntilCommit(false)), nil)
		s.wantHeld("a", false)
		token := check(check(s.client.Acquire(ctx, "a", leasehold.Detached())).Detach(ctx))
		s.want(check(s.client.Adopt(ctx, "a", token)).Release(), nil)
		s.wantHeld("a", false)
		s.want(s.client.WithLock(ctx, "a", nothing), nil)
		s.want(s.client.WithLock(ctx, "a", nothing, leasehold.UntilCommit(false)), nil)
		s.wantHeld("a", true)
	})
}

func TestInnerKeysAndJobsNeedOutsideEffect(t *testing.T) {
	s, runs := newInside(t, "SQLITE"), 0
	work := func(context.Context, uint64) error { runs++; return nil }
	useAll := func(ctx context.Context, want error, options ...leasehold.Option) {
		s.want(errOf(leasehold.Idempotent(ctx, s.client, "id", func(context.Context, uint64) (int, error) { runs++; return 1, nil }, options...)), want)
		s.want(errOf(s.client.RunJob(ctx, "job", leasehold.Version("v1"), work, options...)), want)
		s.want(s.client.Migrate(ctx, "schema", "v1", work, options...), want)
	}
	s.want(s.transact(func(ctx context.Context, _ *sql.Tx) error {
		useAll(ctx, leasehold.ErrTransaction)
		s.want(errOf(s.client.BeginJob(ctx, "job", leasehold.Version("v1"))), leasehold.ErrTransaction)
		s.equal(runs, 0)
		useAll(ctx, nil, leasehold.OutsideEffect())
		return errRollback
	}), errRollback)
	useAll(s.ctx, nil)
	s.equal(runs, 3)
}

func TestRunSucceedsOnlyAfterItsTransaction(t *testing.T) {
	s := newInside(t, "SQLITE")
	run := check(s.client.BeginJob(s.ctx, "job", leasehold.Version("v1")))
	mail := check(s.client.BeginJob(s.ctx, "mail", leasehold.Version("v1"), leasehold.OutsideEffect()))
	s.ctx = run.Context()
	s.commit(func(context.Context) { s.want(run.Succeed(), leasehold.ErrTransaction) })
	s.want(run.Succeed(), nil)
	s.ctx = mail.Context()
	s.commit(func(context.Context) { s.want(mail.Succeed(), nil) })
}
