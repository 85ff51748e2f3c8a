package baton

// The wrappers of pgx and database/sql. This package does not import pgx, so programs without it do not contain it.

import (
	"context"
	"database/sql"
)

// Tx is an open transaction in your PostgreSQL database. Make one with [PgxTx] or [SQLTx].
//
// A method whose name ends in Tx calls no server. It writes an entry to the outbox in that database, and the entry takes effect if and only
// if the transaction commits. The command "baton outbox install" creates the outbox; see docs/outbox.md.
type Tx struct {
	// queryText runs a statement that returns one row with one text.
	queryText func(ctx context.Context, statement string, arguments ...any) (string, error)
}

// PgxTx wraps a pgx.Tx. The parameter needs a method Commit so that a pool, which would commit each entry at once, does not compile.
func PgxTx[Row interface{ Scan(...any) error }](tx interface {
	QueryRow(context.Context, string, ...any) Row
	Commit(context.Context) error
}) Tx {
	return Tx{func(ctx context.Context, statement string, arguments ...any) (text string, err error) {
		err = tx.QueryRow(ctx, statement, arguments...).Scan(&text)
		return text, err
	}}
}

// SQLTx wraps a transaction of database/sql, with any driver for PostgreSQL.
func SQLTx(tx *sql.Tx) Tx {
	return Tx{func(ctx context.Context, statement string, arguments ...any) (text string, err error) {
		err = tx.QueryRowContext(ctx, statement, arguments...).Scan(&text)
		return text, err
	}}
}

// DB begins transactions of the type Native in your PostgreSQL database, for [Transaction]. Make one with [PgxDB] or [SQLDB].
type DB[Native any] struct {
	begin func(context.Context) (openTx[Native], error)
}

type openTx[Native any] struct {
	Tx
	native           Native
	commit, rollback func() error
}

// PgxDB wraps a *pgxpool.Pool, with the pgx.TxOptions of its transactions. The parameter needs a pool's method Close so that a single
// connection, on which concurrent handlers would mix their transactions, does not compile.
func PgxDB[Row interface{ Scan(...any) error }, Native interface {
	QueryRow(context.Context, string, ...any) Row
	Commit(context.Context) error
	Rollback(context.Context) error
}, Options any](pool interface {
	BeginTx(context.Context, Options) (Native, error)
	Close()
}, options Options) DB[Native] {
	return DB[Native]{func(ctx context.Context) (openTx[Native], error) {
		tx, err := pool.BeginTx(ctx, options)
		if err != nil {
			return openTx[Native]{}, err
		}
		// If the context has ended, pgx closes the connection, which rolls back too.
		return openTx[Native]{PgxTx[Row](tx), tx, func() error { return tx.Commit(ctx) }, func() error { return tx.Rollback(ctx) }}, nil
	}}
}

// SQLDB wraps a database of database/sql, with any driver for PostgreSQL. The options can be nil.
func SQLDB(db *sql.DB, options *sql.TxOptions) DB[*sql.Tx] {
	return DB[*sql.Tx]{func(ctx context.Context) (openTx[*sql.Tx], error) {
		tx, err := db.BeginTx(ctx, options)
		return openTx[*sql.Tx]{SQLTx(tx), tx, tx.Commit, tx.Rollback}, err
	}}
}
