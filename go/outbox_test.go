package baton_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	_ "github.com/jackc/pgx/v5/stdlib"

	baton "baton.invalid/baton.git/go"
	"baton.invalid/baton.git/go/internal/testserver"
)

type transaction struct {
	baton.Tx
	commit, rollback func() error
}

func beginPgx(t *testing.T) transaction {
	ctx := testContext(t)
	conn, err := pgx.Connect(ctx, testserver.Setting(t, "DATABASE_URL"))
	noError(t, err)
	t.Cleanup(func() { conn.Close(context.Background()) })
	tx, err := conn.Begin(ctx)
	noError(t, err)
	return transaction{baton.PgxTx(tx), func() error { return tx.Commit(ctx) }, func() error { return tx.Rollback(ctx) }}
}

func beginSQL(t *testing.T) transaction {
	db, err := sql.Open("pgx", testserver.Setting(t, "DATABASE_URL"))
	noError(t, err)
	t.Cleanup(func() { db.Close() })
	tx, err := db.BeginTx(testContext(t), nil)
	noError(t, err)
	return transaction{baton.SQLTx(tx), tx.Commit, tx.Rollback}
}

func TestAJobExistsIfAndOnlyIfItsTransactionCommits(t *testing.T) {
	const input = `[` + lookalike + `,{"$batonq":{"like":""}},"${secret.a}","it's \u0000"]`
	for name, begin := range map[string]func(*testing.T) transaction{"pgx": beginPgx, "database/sql": beginSQL} {
		t.Run(name, func(t *testing.T) {
			ctx, client, kept, dropped := testContext(t), newClientWith(t, baton.Config{}), begin(t), begin(t)
			job, err := echoTask.EnqueueTx(ctx, client, kept.Tx, json.RawMessage(input))
			noError(t, err)
			lost, err := echoTask.EnqueueTx(ctx, client, dropped.Tx, 1)
			noError(t, err)

			noError(t, errors.Join(kept.commit(), dropped.rollback()))

			result, err := job.Result(ctx)
			noError(t, err)
			wantJSON(t, result, input)
			wantError(t, lost.Wait(ctx), baton.ErrJobNotFound, "")
			_, err = echoTask.EnqueueTx(ctx, client, kept.Tx, 2)
			if !errors.Is(err, pgx.ErrTxClosed) && !errors.Is(err, sql.ErrTxDone) {
				t.Fatalf("an ended transaction gave %v", err)
			}
		})
	}
}

// An idempotency key fails with idempotency_conflict unless the server has read the same job from both routes.
func TestOptionsMeanTheSameInATransaction(t *testing.T) {
	ctx, client, task := testContext(t), newClient(t), baton.NewTask[[]byte, any]("optioned")
	_, err := task.Enqueue(ctx, client, nil)
	noError(t, err)
	for key, options := range map[string][]baton.JobOption{
		"most": {
			baton.WithQueue("q"), baton.WithPriority(-3), baton.WithMaxAttempts(4), baton.WithDelay(time.Hour), baton.WithTags("a", "b"),
			baton.WithRetry(baton.RetryPolicy{Strategy: baton.RetryLinear, Base: time.Second, Max: time.Minute, NoJitter: true}),
			baton.WithAttemptTimeout(0), baton.WithQueueTimeout(time.Hour), baton.WithDeadline(3 * time.Hour), baton.WithHeartbeatTimeout(time.Minute),
			baton.WithCancelGrace(0), baton.WithSlots(2), baton.WithAtMostOnce(), baton.WithRetention(time.Hour), baton.WithDeadRetention(2 * time.Hour),
			baton.WithRequiredLabels(map[string]string{"gpu": "a"}), baton.WithPreferredLabels(map[string]string{"zone": "b"}),
			baton.WithUniqueKey("u"), baton.WithRejectOnConflict(), baton.WithTraceParent("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"),
		},
		"instant":  {baton.WithRunAt(time.Now().Add(time.Hour).In(time.FixedZone("", 3600))), baton.WithContentType("image/png")},
		"debounce": {baton.WithDebounce(baton.Debounce{Key: "d", Delay: time.Hour, MaxDelay: 2 * time.Hour})},
	} {
		tx, options := beginPgx(t), append(options, baton.WithIdempotencyKey(key))
		written, err := task.EnqueueTx(ctx, client, tx.Tx, []byte{0xff}, options...)
		noError(t, errors.Join(err, tx.commit()))
		_, err = written.Status(ctx)
		for errors.Is(err, baton.Code("outbox_pending")) {
			_, err = written.Status(ctx)
		}
		noError(t, err)

		direct, err := task.Enqueue(ctx, client, []byte{0xff}, options...)

		noError(t, err)
		wantJSON(t, []any{key, direct.IsDuplicate, direct.ID}, `["`+key+`",true,"`+written.ID+`"]`)
	}
}

func TestATransactionStartsAndSignalsARunInOrder(t *testing.T) {
	ctx, client, tx := testContext(t), newClientWith(t, baton.Config{}), beginPgx(t)
	run, err := collectWorkflow.StartTx(ctx, client, tx.Tx, 1, baton.WithUniqueKey(uniqueName()), baton.WithWorkflowVersion(1), baton.WithDelay(time.Millisecond),
		baton.WithRunLimit(uniqueName(), 1, baton.WhenFullRefuse))
	noError(t, err)
	for _, signal := range []baton.Signal{{Name: "item", Payload: 2, ID: "x"}, {Name: "item", Payload: 2, ID: "x"}, {Name: "item", Payload: 3}, {Name: "item", Payload: "end"}} {
		noError(t, run.SignalTx(ctx, tx.Tx, signal))
	}
	jobs, err := client.EnqueueManyTx(ctx, tx.Tx, []baton.JobRequest{echoTask.Request("a"), echoTask.Request("b")})

	noError(t, errors.Join(err, tx.commit()))

	output, err := run.Result(ctx)
	noError(t, err)
	second, err := jobs[1].Result(ctx)
	noError(t, err)
	wantJSON(t, []any{output, second}, `[[1,2,3],"b"]`)
	_, err = baton.WorkflowNamed[any, any]("*app event").StartTx(ctx, client, beginPgx(t).Tx, nil)
	wantError(t, err, baton.ErrInvalidArgument, "use EmitTx")
}

func TestATransactionEmitsAnEvent(t *testing.T) {
	ctx, namespace, tx := testContext(t), subscribe(t), beginSQL(t)

	err := newClientWith(t, baton.Config{Namespace: namespace}).EmitTx(ctx, tx.Tx, baton.Event{Name: "paid", Payload: int64(1<<53 + 1), Tags: []string{"shop"}})

	noError(t, errors.Join(err, tx.commit()))
	job := onlyJob(t, namespace)
	wantJSON(t, []any{job["input"], job["tags"]}, `[9007199254740993,["shop"]]`)
}

func TestADatabaseWithoutAnOutboxNamesTheRemedy(t *testing.T) {
	ctx := testContext(t)
	config, err := pgx.ParseConfig(testserver.Setting(t, "DATABASE_URL"))
	noError(t, err)
	config.Database = "postgres"
	conn, err := pgx.ConnectConfig(ctx, config)
	noError(t, err)
	defer conn.Close(ctx)
	tx, err := conn.Begin(ctx)
	noError(t, err)

	_, err = echoTask.EnqueueTx(ctx, newClient(t), baton.PgxTx(tx), 1)

	wantError(t, err, err, "baton outbox install")
}
