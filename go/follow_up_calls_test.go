package baton_test

import (
	"context"
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"

	baton "baton.invalid/baton.git/go"
)

func TestFollowUpSendsTakeEffectOnceForEachCall(t *testing.T) {
	s, l, client, key := newWorkerSite(t), newLedger(t), newClientWith(t, baton.Config{}), uniqueName()
	run, err := collectWorkflow.Start(s.ctx, client, 0, baton.WithUniqueKey(key))
	noError(t, err)
	item, event := baton.Signal{Name: "item", Payload: 1}, baton.Event{Name: uniqueName()}
	parent, jobs := baton.NewTask[int, int]("parent"), make(chan *baton.JobHandle[int], 4)
	s.start(baton.WorkerOptions{}, baton.Handle(parent, func(ctx context.Context, job *baton.Job[int]) (int, error) {
		for range 2 {
			_, keyErr := collectWorkflow.SignalKey(ctx, client, key, item)
			_, emitErr := client.Emit(ctx, event)
			txErr := pgx.BeginFunc(ctx, l.pool, func(native pgx.Tx) error {
				tx := baton.PgxTx(native)
				child, err := baton.NewTask[int, int](echoTask.Name()).EnqueueTx(ctx, client, tx, 1, baton.WithTags(key))
				jobs <- child
				return errors.Join(err, client.EmitTx(ctx, tx, event), run.SignalTx(ctx, tx, item), collectWorkflow.SignalKeyTx(ctx, client, tx, key, item))
			})
			noError(t, errors.Join(keyErr, emitErr, txErr, run.Signal(ctx, item)))
		}
		if job.Attempt == 1 {
			return 0, errors.New("again")
		}
		return 0, nil
	}))

	resultOf(s, submit(s, parent, 0, quickRetry))
	for l.count("baton_outbox.entry where strpos(options::text, $1) > 0 or strpos(options::text, $2) > 0", key, event.Name) > 0 {
	}
	for range 4 {
		noError(t, (<-jobs).Wait(s.ctx))
	}
	noError(t, run.Signal(s.ctx, baton.Signal{Name: "item", Payload: "end"}))

	items, err := run.Result(s.ctx)
	noError(t, err)
	events, children := l.count("baton.app_event where name = $1", event.Name), l.count("baton.job_finished where strpos(tags::text, $1) > 0", key)
	wantJSON(t, []int{len(items) - 1, events, children}, "[8, 4, 2]")
}

func TestFollowUpSendFromBeforeTheLoadedCheckpointIsRefused(t *testing.T) {
	s := newWorkerSite(t)
	parent := baton.NewTask[int, bool]("parent")
	s.start(baton.WorkerOptions{}, baton.Handle(parent, func(ctx context.Context, job *baton.Job[int]) (bool, error) {
		if _, err := job.LoadCheckpoint(ctx, new(int)); err != nil {
			return false, err
		}
		_, err := s.client.Emit(ctx, baton.Event{Name: "paid"})
		if job.Attempt == 1 {
			return false, errors.Join(err, job.SaveCheckpoint(ctx, 1), errors.New("again"))
		}
		return errors.Is(err, baton.ErrIdempotencyConflict), nil
	}))

	wantJSON(t, resultOf(s, submit(s, parent, 0, quickRetry)), "true")
}

func TestFollowUpsOfSkippedTransactionsAreNotDropped(t *testing.T) {
	s, l, client, event := newWorkerSite(t), newLedger(t), newClientWith(t, baton.Config{}), baton.Event{Name: uniqueName()}
	parent := baton.NewTask[int, int]("parent")
	s.start(baton.WorkerOptions{}, baton.Handle(parent, func(ctx context.Context, job *baton.Job[int]) (int, error) {
		for _, page := range []string{"a", "b"} {
			_, err := baton.Transaction(ctx, job, page, l.db, func(tx pgx.Tx) (int, error) { return 0, client.EmitTx(ctx, baton.PgxTx(tx), event) })
			if err != nil || job.Attempt == 1 {
				return 0, errors.Join(err, errors.New("again"))
			}
		}
		return 0, nil
	}))

	resultOf(s, submit(s, parent, 0, quickRetry))

	for l.count("baton_outbox.entry where strpos(options::text, $1) > 0", event.Name) > 0 {
	}
	wantJSON(t, l.count("baton.app_event where name = $1", event.Name), "2")
}

func TestFollowUpOfAPageThatCommitsBeforeItsCheckpointIsCreatedOnce(t *testing.T) {
	s, l, client, event := newWorkerSite(t), newLedger(t), newClientWith(t, baton.Config{}), baton.Event{Name: uniqueName()}
	parent := baton.NewTask[int, int]("parent")
	s.start(baton.WorkerOptions{}, baton.Handle(parent, func(ctx context.Context, job *baton.Job[int]) (int, error) {
		page := 0
		_, err := job.LoadCheckpoint(ctx, &page)
		for ; err == nil && page < 3; page++ {
			err = pgx.BeginFunc(ctx, l.pool, func(tx pgx.Tx) error { return client.EmitTx(ctx, baton.PgxTx(tx), event) })
			if err != nil || page == 1 && job.Attempt == 1 {
				return 0, errors.Join(err, errors.New("again"))
			}
			err = job.SaveCheckpoint(ctx, page+1)
		}
		return 0, err
	}))

	resultOf(s, submit(s, parent, 0, quickRetry))

	for l.count("baton_outbox.entry where strpos(options::text, $1) > 0", event.Name) > 0 {
	}
	wantJSON(t, l.count("baton.app_event where name = $1", event.Name), "3")
}

func TestFollowUpOfAGoroutineThatOutlivesItsFailedHandlerIsCreatedOnce(t *testing.T) {
	s := newWorkerSite(t)
	child, parent := baton.NewTask[int, int]("child"), baton.NewTask[int, bool]("parent")
	retried, sent := make(chan struct{}), make(chan error, 1)
	s.start(baton.WorkerOptions{}, baton.Handle(child, echoInput), baton.Handle(parent, func(ctx context.Context, job *baton.Job[int]) (bool, error) {
		if job.Attempt == 1 {
			go func() {
				<-retried
				_, err := child.Enqueue(context.WithoutCancel(ctx), s.client, 1)
				sent <- err
			}()
			return false, errors.New("again")
		}
		close(retried)
		noError(t, <-sent)
		next, err := child.Enqueue(ctx, s.client, 1)
		return err == nil && next.IsDuplicate, err
	}))

	wantJSON(t, resultOf(s, submit(s, parent, 0, quickRetry)), "true")
}
