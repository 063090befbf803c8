package leasehold

// This file contains the database/sql and pgx adapters for fenced transactions. An adapter only
// runs statements, and transactions.go decides which ones.

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A Dialect identifies the SQL dialect of a [Database].
type Dialect string

// The supported dialects. Use MySQL for MariaDB too.
const (
	Postgres Dialect = "postgres"
	MySQL    Dialect = "mysql"
	SQLite   Dialect = "sqlite"
)

func (d Dialect) rules() (*sqlDialect, error) {
	for i := range sqlDialects {
		if sqlDialects[i].name == string(d) {
			return &sqlDialects[i], nil
		}
	}
	return nil, fmt.Errorf("%w: unknown dialect %q. Use Postgres, MySQL or SQLite", ErrInvalid, d)
}

// Tables returns the SQL statements that create the tables for fenced transactions, for use in a
// migration. It returns [ErrInvalid] for an unknown dialect.
func (d Dialect) Tables() ([]string, error) {
	rules, err := d.rules()
	if err != nil {
		return nil, err
	}
	return slices.Clone(rules.tables), nil
}

// A Database wraps the application's pool or connection for use with [Transaction]. Tx is the
// driver's transaction type. Create one with [SQL] or [Pgx]. A pool supports concurrent calls,
// while a single connection rejects them.
type Database[Tx any] struct {
	source
	// The context passed to begin applies only to that call. Canceling it later does not roll back.
	begin func(context.Context) (Tx, *session, error)
}

// A source is the part of a Database that does not depend on the driver's types.
type source struct {
	handle  any
	dialect Dialect
	isPool  bool
	run     executor // runs statements outside a transaction
}

// An executor runs a statement. If status is not nil, it scans the first row's only column into it.
type executor func(ctx context.Context, statement string, arguments []any, status *sql.NullString) error

// A session is an open transaction. Both commit and rollback return a pooled connection to its
// pool.
type session struct {
	run              executor
	commit, rollback func(context.Context) error
	readsSnapshot    bool // the work could overwrite a commit that is older than a lock it takes
}

// CreateTables creates the tables for fenced transactions by running the statements from
// [Dialect.Tables]. Existing tables are left unchanged. It returns [ErrTransaction] if a
// transaction is already open.
func (db Database[Tx]) CreateTables(ctx context.Context) error {
	t, err := newTransaction(db.source, []string{"CreateTables"})
	if err != nil {
		return err
	}
	return t.reserve(ctx, func() error { // MySQL would implicitly commit an open transaction
		for _, statement := range t.rules.tables {
			if err := db.run(ctx, statement, nil, nil); err != nil {
				return fmt.Errorf("leasehold: cannot create the transaction tables: %w", err)
			}
		}
		return nil
	})
}

type sqlQuerier interface {
	ExecContext(context.Context, string, ...any) (sql.Result, error)
	QueryRowContext(context.Context, string, ...any) *sql.Row
}

// SQLHandle is a [*sql.DB], a [*sql.Conn], or a type that embeds one. A [*sql.Tx] is not accepted,
// because an open transaction may have read stale data, and would commit after the lock is
// released.
type SQLHandle interface {
	sqlQuerier
	BeginTx(context.Context, *sql.TxOptions) (*sql.Tx, error)
}

type sqlPool interface {
	Conn(context.Context) (*sql.Conn, error)
	Stats() sql.DBStats
}

// SQL returns a [Database] for a [database/sql] pool or connection. options may be nil.
//
//	db := leasehold.SQL(pool, leasehold.Postgres, nil)
func SQL(handle SQLHandle, dialect Dialect, options *sql.TxOptions) Database[*sql.Tx] {
	pool, isPool := handle.(sqlPool)
	begin := func(ctx context.Context) (*sql.Tx, *session, error) {
		if !isPool {
			return beginSQL(ctx, handle, dialect, options, func() {})
		}
		// Check out a Conn, because only a Conn can be discarded. Retry once per idle connection, since
		// all of them may be dead after a server restart.
		for retries := pool.Stats().Idle + 1; ; retries-- {
			conn, err := pool.Conn(ctx)
			if err != nil {
				return nil, nil, err
			}
			tx, s, err := beginSQL(ctx, conn, dialect, options, func() { conn.Close() })
			if retries == 0 || !errors.Is(err, driver.ErrBadConn) {
				return tx, s, err
			}
		}
	}
	return Database[*sql.Tx]{source{handle, dialect, isPool, sqlExecutor(handle)}, begin}
}

func beginSQL(ctx context.Context, conn SQLHandle, dialect Dialect, options *sql.TxOptions, releaseConn func()) (*sql.Tx, *session, error) {
	// Canceling BeginTx's context rolls back, and makes some drivers abandon a commit. Forward
	// cancellation only until BeginTx returns.
	uncanceled, cancel := context.WithCancel(context.WithoutCancel(ctx))
	detach := context.AfterFunc(ctx, cancel)
	tx, err := conn.BeginTx(uncanceled, options)
	if !detach() {
		if err == nil {
			_ = tx.Rollback()
		}
		err = ctx.Err()
	}
	if err != nil {
		cancel()
		releaseConn()
		return nil, nil, err
	}
	ending := func(end func() error) func(context.Context) error {
		return func(ctx context.Context) error {
			defer cancel()
			defer releaseConn()
			err := end()
			if err != nil {
				discardUnlessIdle(ctx, conn, dialect)
			}
			return err
		}
	}
	return tx, &session{sqlExecutor(tx), ending(tx.Commit), ending(tx.Rollback), dialect == MySQL && isRepeatableRead(ctx, tx, options)}, nil
}

// isRepeatableRead reports whether a MySQL transaction has that level, or an unknown one. It runs
// before the work, which may have unread rows on the connection when it takes a lock.
func isRepeatableRead(ctx context.Context, tx *sql.Tx, options *sql.TxOptions) bool {
	if options != nil && options.Isolation != sql.LevelDefault { // the session's variable does not show it
		return options.Isolation == sql.LevelRepeatableRead
	}
	const query = "SHOW SESSION VARIABLES WHERE Variable_name IN ('transaction_isolation', 'tx_isolation')"
	var name, level string
	return tx.QueryRowContext(ctx, query).Scan(&name, &level) != nil || level == "REPEATABLE-READ"
}

// discardUnlessIdle discards a connection that may still be in a transaction after a failed commit
// or rollback. database/sql would otherwise reuse it.
func discardUnlessIdle(ctx context.Context, conn SQLHandle, dialect Dialect) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	t, err := newTransaction(source{handle: conn, dialect: dialect, run: sqlExecutor(conn)}, nil)
	if raw, ok := conn.(interface{ Raw(func(any) error) error }); ok && (err != nil || t.probe(ctx) != nil) {
		_ = raw.Raw(func(any) error { return driver.ErrBadConn })
	}
}

func sqlExecutor(on sqlQuerier) executor {
	return func(ctx context.Context, statement string, arguments []any, status *sql.NullString) error {
		if status != nil {
			return on.QueryRowContext(ctx, statement, arguments...).Scan(status)
		}
		_, err := on.ExecContext(ctx, statement, arguments...)
		return err
	}
}

// pgxPool distinguishes a pool from a connection, which lacks these methods.
type pgxPool interface {
	Reset()
	Close()
}

type pgxRow interface{ Scan(...any) error }

type pgxQuerier[Tag, Row any] interface {
	Exec(context.Context, string, ...any) (Tag, error)
	QueryRow(context.Context, string, ...any) Row
}

type pgxTx[Tag, Row any] interface {
	pgxQuerier[Tag, Row]
	Commit(context.Context) error
	Rollback(context.Context) error
}

// PgxHandle is a pgx 5 *pgxpool.Pool, *pgxpool.Conn or *pgx.Conn. A pgx.Tx is not accepted, because
// an open transaction may have read stale data, and would commit after the lock is released.
type PgxHandle[Tx, Options, Tag, Row any] interface {
	pgxQuerier[Tag, Row]
	BeginTx(context.Context, Options) (Tx, error)
}

// Pgx returns a Database[pgx.Tx] for a pgx pool or connection. The compiler infers all type
// parameters:
//
//	db := leasehold.Pgx(pool, pgx.TxOptions{})
func Pgx[Tx pgxTx[Tag, Row], Options, Tag any, Row pgxRow](handle PgxHandle[Tx, Options, Tag, Row], options Options) Database[Tx] {
	_, isPool := handle.(pgxPool)
	// Unlike database/sql, pgx closes a connection whose transaction it could not finish.
	begin := func(ctx context.Context) (Tx, *session, error) {
		tx, err := handle.BeginTx(ctx, options)
		if err != nil {
			return tx, nil, err
		}
		return tx, &session{pgxExecutor[Tag, Row](tx), tx.Commit, tx.Rollback, false}, nil
	}
	return Database[Tx]{source{handle, Postgres, isPool, pgxExecutor[Tag, Row](handle)}, begin}
}

func pgxExecutor[Tag any, Row pgxRow](on pgxQuerier[Tag, Row]) executor {
	return func(ctx context.Context, statement string, arguments []any, status *sql.NullString) error {
		if status != nil {
			return on.QueryRow(ctx, statement, arguments...).Scan(status)
		}
		_, err := on.Exec(ctx, statement, arguments...)
		return err
	}
}

// mysqlNumber extracts the error number from a message, because go-sql-driver has no method for it.
var mysqlNumber = regexp.MustCompile(`\bError (\d+)`)

// errorContainsAny reports whether a driver error, formatted as "[CODE] MESSAGE", contains any of
// patterns.
func errorContainsAny(err error, patterns ...string) bool {
	var code string
	var postgres interface{ SQLState() string }
	if errors.As(err, &postgres) {
		code = postgres.SQLState()
	} else if number := mysqlNumber.FindStringSubmatch(err.Error()); number != nil {
		code = number[1]
	}
	description := "[" + code + "] " + err.Error()
	return slices.ContainsFunc(patterns, func(pattern string) bool { return strings.Contains(description, pattern) })
}

// isTxDone reports whether err means that Commit or Rollback was already called. The string is
// pgx.ErrTxClosed's message.
func isTxDone(err error) bool {
	return err != nil && (errors.Is(err, sql.ErrTxDone) || errorContainsAny(err, "tx is closed"))
}

// isCancellation reports whether err is one of the errors that drivers return for a canceled
// context.
func isCancellation(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, driver.ErrBadConn) || errorContainsAny(err, "[57014]")
}
