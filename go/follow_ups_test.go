package baton_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	baton "baton.invalid/baton.git/go"
)

func TestRetriedHandlerCreatesEachFollowUpJobOnce(t *testing.T) {
	s := newWorkerSite(t)
	child, parent := baton.NewTask[int, int]("child"), baton.NewTask[int, []bool]("parent")
	s.start(baton.WorkerOptions{}, baton.Handle(child, echoInput), baton.Handle(parent, func(ctx context.Context, job *baton.Job[int]) ([]bool, error) {
		var duplicates []bool
		for range job.Attempt + 1 {
			next, err := child.Enqueue(ctx, s.client, job.Input)
			if err != nil {
				return nil, err
			}
			duplicates = append(duplicates, next.IsDuplicate)
		}
		if job.Attempt == 1 {
			return nil, errors.New("again")
		}
		return duplicates, nil
	}))

	wantJSON(t, resultOf(s, submit(s, parent, 900, quickRetry)), "[true, true, false]")
}

func TestRepeatedFailedCallCreatesItsFollowUpJobsOnce(t *testing.T) {
	s := newWorkerSite(t)
	child, parent := baton.NewTask[int, int]("child"), baton.NewTask[int, []bool]("parent")
	s.start(baton.WorkerOptions{}, baton.Handle(parent, func(ctx context.Context, job *baton.Job[int]) ([]bool, error) {
		if job.Attempt == 1 {
			ended, cancel := context.WithCancel(ctx)
			cancel()
			_, _ = child.Enqueue(ended, s.client, 1)
			_, _ = child.EnqueueMany(ended, s.client, []int{1, 1})
		}
		jobs, err := child.EnqueueMany(ctx, s.client, []int{1, 1})
		if err != nil || job.Attempt == 1 {
			return nil, errors.Join(err, errors.New("again"))
		}
		return []bool{jobs[0].IsDuplicate, jobs[1].IsDuplicate, jobs[0].ID == jobs[1].ID}, nil
	}))

	wantJSON(t, resultOf(s, submit(s, parent, 0, quickRetry)), "[true, true, false]")
}

func TestRetriedHandlerStartsEachFollowUpRunOnce(t *testing.T) {
	s, client := newWorkerSite(t), newClientWith(t, baton.Config{})
	parent := baton.NewTask[int, []bool]("parent")
	s.start(baton.WorkerOptions{}, baton.Handle(parent, func(ctx context.Context, job *baton.Job[int]) ([]bool, error) {
		var duplicates []bool
		for _, input := range slices.Concat([]int{job.Attempt}, slices.Repeat([]int{0}, job.Attempt)) {
			run, err := collectWorkflow.Start(ctx, client, input, baton.WithDelay(time.Duration(job.Attempt)*time.Hour))
			if err != nil {
				return nil, err
			}
			duplicates = append(duplicates, run.IsDuplicate)
		}
		if job.Attempt == 1 {
			return nil, errors.New("again")
		}
		return duplicates, nil
	}))

	wantJSON(t, resultOf(s, submit(s, parent, 0, quickRetry)), "[false, true, false]")
}

func TestFollowUpFromBeforeTheLoadedCheckpointIsRefused(t *testing.T) {
	s := newWorkerSite(t)
	child, parent := baton.NewTask[int, int]("child"), baton.NewTask[int, bool]("parent")
	s.start(baton.WorkerOptions{}, baton.Handle(parent, func(ctx context.Context, job *baton.Job[int]) (bool, error) {
		if _, err := job.LoadCheckpoint(context.Background(), new(int)); err != nil {
			return false, err
		}
		_, err := child.Enqueue(ctx, s.client, 1)
		if job.Attempt == 1 {
			return false, errors.Join(err, job.SaveCheckpoint(ctx, 1), errors.New("again"))
		}
		return errors.Is(err, baton.ErrIdempotencyConflict), nil
	}))

	wantJSON(t, resultOf(s, submit(s, parent, 0, quickRetry)), "true")
}

func TestErasureFindsFollowUpJobsWithTheirOwnKeys(t *testing.T) {
	s := newWorkerSite(t)
	child, parent := baton.NewTask[int, int]("child"), baton.NewTask[int, string]("parent")
	s.start(baton.WorkerOptions{}, baton.Handle(parent, func(ctx context.Context, job *baton.Job[int]) (string, error) {
		next, err := child.Enqueue(ctx, s.client, job.Input, baton.WithIdempotencyKey("own"))
		if err != nil {
			return "", err
		}
		return next.ID, nil
	}))
	childID := resultOf(s, submit(s, parent, 1, baton.WithTags("customer:7")))

	begun := rest(t, s.namespace, "POST", "/bulk-changes", `{"kind": "erase", "filter": {"tag": "customer:7"}}`)

	var report map[string]any
	for report["state"] != "done" && t.Context().Err() == nil {
		report = s.get("/bulk-changes/" + begun["id"].(string))
	}
	wantJSON(t, report["skipped"], `[{"jobId": "`+childID+`", "kind": null, "name": null, "reason": "unfinished"}]`)
}
