package baton

// The part of a job from the package batontest that needs this package's internals.

import (
	"sync"
	"uuid"

	"baton.invalid/baton.git/go/internal/testjob"
)

func init() {
	testjob.Attach = func(info any, recorder *testjob.Recorder) {
		job := info.(*JobInfo)
		job.recorder, job.transactionNames = recorder, new(sync.Map)
	}
}

// recordSubmit records a job or run instead of sending it, and returns a made-up id.
func recordSubmit(recorder *testjob.Recorder, entry outboxEntry) string {
	recorder.Record(func(calls *testjob.Calls) {
		calls.Submits = append(calls.Submits, testjob.Submit{Kind: entry.Kind, Name: entry.Name, Input: entry.Input, Options: entry.Options})
	})
	return uuid.NewV4().String()
}
