// Package drivers tests fenced transactions with real drivers, which the client must not depend on.
// It needs the servers of clients/databases.sh.
package drivers

import (
	"bytes"
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"net"
	"os"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	_ "github.com/mattn/go-sqlite3"

	"leasehold"
)

var background = context.Background()

func check[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// A server is a new database.
type server struct {
	dialect leasehold.Dialect
	admin   *sql.DB
	open    func() *sql.DB
	url     string
	// atCommit runs once, before the driver gets the answer to a commit. Its error replaces the answer.
	atCommit atomic.Pointer[func() error]
}

type tappedConn struct {
	net.Conn
	server *server
	hook   atomic.Pointer[func() error]
}

func (c *tappedConn) Write(data []byte) (int, error) {
	if bytes.HasSuffix(bytes.ToLower(bytes.TrimRight(data, "\x00")), []byte("commit")) {
		c.hook.Store(c.server.atCommit.Swap(nil))
	}
	return c.Conn.Write(data)
}

func (c *tappedConn) Read(data []byte) (int, error) {
	n, err := c.Conn.Read(data)
	if hook := c.hook.Swap(nil); hook != nil {
		if err := (*hook)(); err != nil {
			c.Close()
			return 0, err
		}
	}
	return n, err
}

func (s *server) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	return &tappedConn{Conn: conn, server: s}, err
}

func openClient(t *testing.T) *leasehold.Client {
	client := check(leasehold.Config{Store: "memory:", ResponseTimeout: time.Minute}.Open(background))
	t.Cleanup(func() { client.Close() })
	return client
}

func newServer(t *testing.T, kind string) *server {
	s, name, port := new(server), "go_"+strings.ToLower(rand.Text()), os.Getenv("TEST_"+kind+"_PORT")
	if port == "" && kind != "SQLITE" {
		t.Fatal("run the tests under clients/databases.sh")
	}
	create := func(root *sql.DB, force string) {
		check(root.Exec("CREATE DATABASE " + name))
		t.Cleanup(func() {
			check(root.Exec("DROP DATABASE " + name + force))
			root.Close()
		})
	}
	switch kind {
	case "POSTGRES":
		address := "postgres://postgres@127.0.0.1:" + port
		create(check(sql.Open("pgx", address+"/postgres")), " WITH (FORCE)")
		s.dialect, s.url = leasehold.Postgres, address+"/"+name+"?sslmode=disable&lock_timeout=1000"
		s.open = func() *sql.DB { return stdlib.OpenDB(*s.pgxConfig().ConnConfig) }
	case "SQLITE":
		s.dialect, s.url = leasehold.SQLite, t.TempDir()+"/data.db?_busy_timeout=200&_foreign_keys=1&_sync=0"
		s.open = func() *sql.DB { return check(sql.Open("sqlite3", s.url)) }
	default:
		address := "root@tcp(127.0.0.1:" + port + ")/"
		create(check(sql.Open("mysql", address)), "")
		config := check(mysql.ParseDSN(address + name + "?innodb_lock_wait_timeout=1"))
		s.dialect, config.DialFunc, config.Logger = leasehold.MySQL, s.dial, new(mysql.NopLogger)
		s.open = func() *sql.DB { return sql.OpenDB(check(mysql.NewConnector(config))) }
	}
	s.admin = s.open()
	t.Cleanup(func() { s.admin.Close() })
	check(s.admin.Exec("CREATE TABLE counter (n int)"))
	check(s.admin.Exec("INSERT INTO counter VALUES (0)"))
	if s.dialect != leasehold.MySQL {
		check(s.admin.Exec("CREATE TABLE tree (id int PRIMARY KEY, parent int REFERENCES tree DEFERRABLE INITIALLY DEFERRED)"))
	}
	return s
}

func (s *server) pgxConfig() *pgxpool.Config {
	config := check(pgxpool.ParseConfig(s.url))
	config.ConnConfig.DialFunc = s.dial
	return config
}

// An adapter hides the types of a driver from the cases.
type adapter[Tx any] struct {
	// connect returns a pool of one connection, or a single connection, and a way to use it directly.
	connect func(t *testing.T, isPool bool) (leasehold.Database[Tx], func(string) error)
	exec    func(context.Context, Tx, string) error
	scan    func(ctx context.Context, tx Tx, query string, into any) error
	commit  func(Tx) error
}

func errOf[T any](_ T, err error) error { return err }

func TestDatabaseSQL(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"POSTGRES", "MYSQL", "MARIADB", "SQLITE"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := newServer(t, kind)
			play(t, s, adapter[*sql.Tx]{
				connect: func(t *testing.T, isPool bool) (leasehold.Database[*sql.Tx], func(string) error) {
					pool := s.open()
					pool.SetMaxOpenConns(1)
					t.Cleanup(func() { pool.Close() })
					var handle leasehold.SQLHandle = pool
					if !isPool {
						conn := check(pool.Conn(background))
						t.Cleanup(func() { conn.Close() })
						handle = conn
					}
					db := leasehold.SQL(handle, s.dialect, &sql.TxOptions{Isolation: sql.LevelRepeatableRead})
					return db, func(text string) error { return errOf(handle.ExecContext(background, text)) }
				},
				exec: func(ctx context.Context, tx *sql.Tx, text string) error { return errOf(tx.ExecContext(ctx, text)) },
				scan: func(ctx context.Context, tx *sql.Tx, query string, into any) error {
					return tx.QueryRowContext(ctx, query).Scan(into)
				},
				commit: (*sql.Tx).Commit,
			})
		})
	}
}

func TestPgx(t *testing.T) {
	t.Parallel()
	s, options := newServer(t, "POSTGRES"), pgx.TxOptions{IsoLevel: pgx.RepeatableRead}
	play(t, s, adapter[pgx.Tx]{
		connect: func(t *testing.T, isPool bool) (leasehold.Database[pgx.Tx], func(string) error) {
			config := s.pgxConfig()
			if config.MaxConns = 1; isPool {
				pool := check(pgxpool.NewWithConfig(background, config))
				t.Cleanup(pool.Close)
				return leasehold.Pgx(pool, options), func(text string) error { return errOf(pool.Exec(background, text)) }
			}
			conn := check(pgx.ConnectConfig(background, config.ConnConfig))
			t.Cleanup(func() { conn.Close(background) })
			return leasehold.Pgx(conn, options), func(text string) error { return errOf(conn.Exec(background, text)) }
		},
		exec: func(ctx context.Context, tx pgx.Tx, text string) error { return errOf(tx.Exec(ctx, text)) },
		scan: func(ctx context.Context, tx pgx.Tx, query string, into any) error {
			return tx.QueryRow(ctx, query).Scan(into)
		},
		commit: func(tx pgx.Tx) error { return tx.Commit(background) },
	})
}

func TestOnlyAPoolOrAConnectionIsADatabase(t *testing.T) {
	pgxHandle := reflect.TypeFor[leasehold.PgxHandle[pgx.Tx, pgx.TxOptions, pgconn.CommandTag, pgx.Row]]()
	if reflect.TypeFor[pgx.Tx]().Implements(pgxHandle) || reflect.TypeFor[*sql.Tx]().Implements(reflect.TypeFor[leasehold.SQLHandle]()) {
		t.Error("an open transaction passes for a database")
	}
	for _, err := range []error{
		leasehold.Database[int]{}.CreateTables(background),
		leasehold.SQL(new(sql.DB), "oracle", nil).CreateTables(background),
		leasehold.Pgx((*pgxpool.Conn)(nil), pgx.TxOptions{}).CreateTables(background),
	} {
		if !errors.Is(err, leasehold.ErrInvalid) {
			t.Errorf("got %v", err)
		}
	}
}
