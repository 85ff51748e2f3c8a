package baton_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	baton "baton.invalid/baton.git/go"
	"baton.invalid/baton.git/go/batontest"
	"baton.invalid/baton.git/go/internal/testserver"
)

// ledger is a table of its own, which gets a row for each write.
type ledger struct {
	*testing.T
	pool  *pgxpool.Pool
	db    baton.DB[pgx.Tx]
	table string
}

func newLedger(t *testing.T) ledger {
	pool, err := pgxpool.New(testContext(t), testserver.Setting(t, "DATABASE_URL"))
	noError(t, err)
	t.Cleanup(pool.Close)
	l := ledger{t, pool, baton.PgxDB(pool, pgx.TxOptions{}), uniqueName()}
	_, err = pool.Exec(t.Context(), "create table "+l.table+" (cents bigint)")
	noError(t, err)
	return l
}

func (l ledger) insert() string {
	return "insert into " + l.table + " values (9007199254740993) returning cents"
}

func (l ledger) book(tx pgx.Tx) (cents int64, err error) {
	err = tx.QueryRow(l.Context(), l.insert()).Scan(&cents)
	return cents, err
}

func (l ledger) count(rows string, arguments ...any) (count int) {
	noError(l.T, l.pool.QueryRow(l.Context(), "select count(*) from "+rows, arguments...).Scan(&count))
	return count
}

func TestARetriedHandlerWritesAndSubmitsOnce(t *testing.T) {
	s, l, client := newWorkerSite(t), newLedger(t), newClientWith(t, baton.Config{})
	db, err := sql.Open("pgx", testserver.Setting(t, "DATABASE_URL"))
	noError(t, err)
	t.Cleanup(func() { db.Close() })
	task, children := baton.NewTask[int, []any]("pay", quickRetry), make(chan string, 2)
	s.start(baton.WorkerOptions{}, baton.Handle(task, func(ctx context.Context, job *baton.Job[int]) ([]any, error) {
		cents, bookErr := baton.Transaction(ctx, job, "book", l.db, l.book)
		child, mailErr := baton.Transaction(ctx, job, "mail", baton.SQLDB(db, nil), func(tx *sql.Tx) (string, error) {
			_, insertErr := tx.ExecContext(ctx, l.insert())
			child, err := echoTask.EnqueueTx(ctx, client, baton.SQLTx(tx), job.Attempt)
			if err != nil {
				return "", err
			}
			return child.ID, insertErr
		})
		children <- child
		if job.Attempt == 1 {
			panic("after the commits")
		}
		return []any{cents, child == <-children}, errors.Join(bookErr, mailErr)
	}))

	job := submit(s, task, 0)

	wantJSON(t, resultOf(s, job), "[9007199254740993, true]")
	wantJSON(t, resultOf(s, echoTask.Job(client, <-children)), "1")
	keyed := l.count("baton_outbox.step_result where key = $1 and created_at > now() + interval '1000 years'", job.ID+":job:"+job.ID+":book")
	wantJSON(t, []int{l.count(l.table), keyed}, "[2, 1]")
}

func TestAnOverlappingAttemptGetsTheResultOfTheFirstTransaction(t *testing.T) {
	ctx, l, first := testContext(t), newLedger(t), batontest.NewJob(t, 0)
	later := make(chan string)

	_, err := baton.Transaction(ctx, first.Job, "book", l.db, func(tx pgx.Tx) (int64, error) {
		go func() { later <- fmt.Sprint(baton.Transaction(ctx, first.Retry().Job, "book", l.db, l.book)) }()
		for l.count("pg_stat_activity where $1 = any(pg_blocking_pids(pid))", int32(tx.Conn().PgConn().PID())) == 0 {
		}
		return l.book(tx)
	})

	noError(t, err)
	wantJSON(t, []any{<-later, l.count(l.table)}, `["9007199254740993 <nil>", 1]`)
}

func TestAFailedTransactionWritesNothingAndFreesItsName(t *testing.T) {
	ctx, l, job := testContext(t), newLedger(t), batontest.NewJob(t, 0).Job
	declined := errors.New("declined")
	try := func(after func(pgx.Tx) (any, error)) error {
		_, err := baton.Transaction(ctx, job, "book", l.db, func(tx pgx.Tx) (any, error) {
			_, _ = l.book(tx)
			return after(tx)
		})
		return err
	}

	wantJSON(t, []bool{
		errors.Is(try(func(pgx.Tx) (any, error) { return nil, declined }), declined),
		baton.IsFatal(try(func(pgx.Tx) (any, error) { return math.NaN(), nil })),
		try(func(tx pgx.Tx) (any, error) { _, _ = tx.Exec(ctx, "select 1 / 0"); return nil, nil }) != nil,
		try(func(tx pgx.Tx) (any, error) { _, err := tx.Exec(ctx, "rollback"); return nil, err }) != nil,
		l.count(l.table) == 0,
	}, "[true, true, true, true, true]")

	noError(t, try(func(pgx.Tx) (any, error) { return nil, nil }))
	wantError(t, try(func(pgx.Tx) (any, error) { return nil, nil }), baton.ErrInvalidArgument, "already run")
	wantJSON(t, l.count(l.table), "1")
}

func TestATransactionThatHasCommittedByItselfIsNotRepeated(t *testing.T) {
	ctx, l, job := testContext(t), newLedger(t), batontest.NewJob(t, 0)
	commitEarly := func(tx pgx.Tx) (int64, error) {
		cents, err := l.book(tx)
		return cents, errors.Join(err, tx.Commit(ctx))
	}

	_, firstErr := baton.Transaction(ctx, job.Job, "book", l.db, commitEarly)
	_, laterErr := baton.Transaction(ctx, job.Retry().Job, "book", l.db, commitEarly)

	wantError(t, laterErr, baton.ErrInvalidArgument, "must not commit")
	wantJSON(t, []any{firstErr != nil && !baton.IsFatal(firstErr), baton.IsFatal(laterErr), l.count(l.table)}, "[true, true, 1]")
}

func TestACancelledHandlerRollsItsTransactionBack(t *testing.T) {
	s, l, started := newWorkerSite(t), newLedger(t), make(chan struct{})
	task := baton.NewTask[int, int64]("pay")
	s.start(baton.WorkerOptions{}, baton.Handle(task, func(ctx context.Context, job *baton.Job[int]) (int64, error) {
		return baton.Transaction(context.WithoutCancel(ctx), job, "book", l.db, func(tx pgx.Tx) (int64, error) {
			close(started)
			<-ctx.Done()
			return l.book(tx)
		})
	}))
	job := submit(s, task, 0)
	<-started

	noError(t, job.Cancel(s.ctx, "test"))

	wantError(t, job.Wait(s.ctx), baton.ErrJobFailed, "cancelled")
	wantJSON(t, l.count(l.table), "0")
}
