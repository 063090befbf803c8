// The bank's worker in Go. workers.py says what it does.
package main

import (
	"bufio"
	"context"
	"database/sql"
	"fmt"
	"log"
	"net/url"
	"os"
	"strings"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"

	"leasehold"
)

type transfer struct{ id, source, target, amount int }

func (t transfer) book(ctx context.Context, tx *sql.Tx, _ map[string]uint64) (string, error) {
	var balances [2]int
	for at, account := range []int{t.source, t.target} {
		row := tx.QueryRowContext(ctx, fmt.Sprintf("SELECT balance FROM accounts WHERE id = %d", account))
		if err := row.Scan(&balances[at]); err != nil {
			return "", err
		}
	}
	for _, write := range []string{
		fmt.Sprintf("UPDATE accounts SET balance = %d WHERE id = %d", balances[0]-t.amount, t.source),
		fmt.Sprintf("INSERT INTO ledger VALUES (%d)", t.id),
		fmt.Sprintf("UPDATE accounts SET balance = %d WHERE id = %d", balances[1]+t.amount, t.target),
	} {
		if _, err := tx.ExecContext(ctx, write); err != nil {
			return "", err
		}
	}
	return "booked", nil
}

func (t transfer) inBareTransaction(pool *sql.DB) error {
	tx, err := pool.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if _, err := t.book(context.Background(), tx, nil); err != nil {
		return err
	}
	return tx.Commit()
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func connect(to *url.URL) (*sql.DB, leasehold.Dialect) {
	if to.Scheme == "mysql" {
		source := fmt.Sprintf("%s@tcp(%s)%s", to.User, to.Host, to.Path)
		return must(sql.Open("mysql", source)), leasehold.MySQL
	}
	return must(sql.Open("pgx", to.String()+"?sslmode=disable")), leasehold.Postgres
}

func main() {
	ctx := context.Background()
	client := must(leasehold.Open(ctx, os.Args[1]))
	ttl := leasehold.TTL(must(time.ParseDuration(os.Args[2] + "ms")))
	pool, dialect := connect(must(url.Parse(os.Args[3])))
	db := leasehold.SQL(pool, dialect, nil)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var mode string
		var t transfer
		var err error
		must(fmt.Sscan(lines.Text(), &mode, &t.id, &t.source, &t.target, &t.amount))
		id := fmt.Sprint("transfers/", t.id)
		keys := []string{fmt.Sprint("accounts/", t.source), fmt.Sprint("accounts/", t.target)}
		if mode == "fenced" {
			_, err = leasehold.IdempotentTransaction(ctx, client, db, id, keys, t.book, leasehold.Payload(lines.Bytes()), ttl)
		} else {
			_, err = leasehold.Idempotent(ctx, client, id, func(ctx context.Context, _ uint64) (string, error) {
				work := func(context.Context, map[string]uint64) error { return t.inBareTransaction(pool) }
				return "booked", client.WithLocks(ctx, keys, work, ttl)
			}, ttl)
		}
		if err != nil {
			fmt.Println("nack", strings.ReplaceAll(err.Error(), "\n", " "))
		} else {
			fmt.Println("ack")
		}
	}
}
