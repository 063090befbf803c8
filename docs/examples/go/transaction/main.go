package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"leasehold"

	_ "leasehold/embedded"
)

func main() {
	ctx := context.Background()
	client, err := leasehold.Open(ctx, os.Getenv("LEASEHOLD_STORE"))
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	defer pool.Close()

	var balance int64
	credit := func(ctx context.Context, tx pgx.Tx, _ map[string]uint64) error {
		row := tx.QueryRow(ctx, "SELECT balance FROM accounts WHERE id = 7")
		if err := row.Scan(&balance); err != nil {
			return err
		}
		balance += 10
		_, err := tx.Exec(ctx, "UPDATE accounts SET balance = $1 WHERE id = 7", balance)
		return err
	}
	db := leasehold.Pgx(pool, pgx.TxOptions{})
	err = leasehold.Transaction(ctx, client, db, []string{"accounts/7"}, credit)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("the new balance is", balance)
}
