package baton

// A transaction first inserts a row with its key into baton_outbox.step_result, and stores its result there before the commit. An attempt
// that overlaps with another one waits at that insert, and then reads the other's result. "Checkpoints of jobs" in docs/protocol.md has the key and
// the date of the row, which are the same in all SDKs.

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"baton.invalid/baton.git/go/internal/fault"
	"baton.invalid/baton.git/go/internal/values"
)

var transactionName = regexp.MustCompile(`^\P{Cc}{1,128}$`)

// Transaction makes the writes of run happen once for the job, however often its handler is called. It commits them together with their
// result. A later attempt gets that result, and does not call run. The command "baton outbox install" creates the table for the results; see
// docs/reliable-handlers.md.
//
// The name has 1 to 128 characters, and must be the same in each attempt. A name that has committed in this attempt is refused, so in a loop
// put the row's id into it.
//
// The transaction is rolled back if run returns an error or panics, or if the handler is told to stop before the commit. The function run
// must not commit or roll back by itself. To submit a job with the writes, call [Task.EnqueueTx] in it.
func Transaction[In, Native, Result any](ctx context.Context, job *Job[In], name string, db DB[Native], run func(Native) (Result, error)) (Result, error) {
	var none Result
	switch {
	case job.transactionNames == nil:
		return none, fault.New(ErrInvalidArgument, "a literal Job cannot have transactions; make the job with batontest.NewJob")
	case db.begin == nil:
		return none, fault.New(ErrInvalidArgument, "the DB is empty; make it with PgxDB or SQLDB")
	case !utf8.ValidString(name) || !transactionName.MatchString(name):
		return none, fault.New(ErrInvalidArgument, "the name of a transaction must be 1 to 128 characters, got %q", name)
	}
	// A repeated name is refused. In a loop, the second call would find the result of the first, and skip its own writes.
	if _, isUsed := job.transactionNames.LoadOrStore(name, nil); isUsed {
		return none, fault.New(ErrInvalidArgument, "the handler has already run the transaction %q; give each one its own name, such as one with the id of its row", name)
	}
	isCommitted := false
	defer func() {
		// The name is freed unless the transaction has committed, so that the handler can retry, as after a serialization failure.
		if !isCommitted {
			job.transactionNames.Delete(name)
		}
	}()
	if job.attempt != nil {
		job.attempt.OpenTransactions.Add(1)
		defer job.attempt.OpenTransactions.Add(-1)
	}
	tx, err := db.begin(ctx)
	if err != nil {
		return none, fmt.Errorf("baton: cannot begin the transaction %q: %w", name, err)
	}
	defer tx.rollback()
	key := fmt.Sprintf("%s:job:%s:%s", cmp.Or(job.RunID, job.ID), job.IdempotencyKey, name)
	result, err := runOnce(ctx, tx, key, run)
	if err != nil {
		return none, err
	}
	// The attempt's own context is checked, because ctx may be one that a stop does not cancel.
	if job.attempt != nil && job.attempt.Context().Err() != nil {
		return none, context.Cause(job.attempt.Context())
	}
	if err := tx.commit(); err != nil {
		return none, fmt.Errorf("baton: the commit of the transaction %q has failed or was not confirmed: %w", name, err)
	}
	isCommitted = true
	return result, nil
}

const (
	// The commit is durable whatever the session's setting: a crash must not take back the writes of a job that has succeeded.
	beginStatement = `select coalesce((
  select pg_current_xact_id()::text
   where to_regclass('baton_outbox.step_result') is not null
     and set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'on'), true) is not null), '')`
	claimStatement = `with claimed as (
  insert into baton_outbox.step_result (key, created_at) values ($1::text, clock_timestamp() + interval '10000000 hours')
      on conflict do nothing returning key)
  select count(*)::text from claimed`
	// The prefix "=" distinguishes an empty result, which other SDKs store if a function returns nothing, from a missing result.
	readStatement  = `select coalesce((select '=' || result from baton_outbox.step_result where key = $1::text), '')`
	writeStatement = `with written as (
  update baton_outbox.step_result set result = $1::text
   where key = $2::text and pg_current_xact_id()::text = $3::text returning key)
  select count(*)::text from written`

	staysOpen = "needs one transaction that stays open while its code runs; that code must not commit or roll back"
)

// runOnce returns the result as it is read from JSON, so that all attempts get the same value.
func runOnce[Native, Result any](ctx context.Context, tx openTx[Native], key string, run func(Native) (Result, error)) (result Result, err error) {
	// After an error, later queries do nothing.
	query := func(statement string, arguments ...any) (text string) {
		if err == nil {
			if text, err = tx.queryText(ctx, statement, arguments...); err != nil {
				err = fmt.Errorf("baton: cannot use the table baton_outbox.step_result: %w", err)
			}
		}
		return text
	}
	misuse := func(problem string) error { return Fatal(fault.New(ErrInvalidArgument, "Transaction %s", problem)) }
	transactionID := query(beginStatement)
	if transactionID == "" {
		return result, cmp.Or(err, misuse(`needs the table baton_outbox.step_result; run "baton outbox install"`))
	}
	if query(claimStatement, key) != "1" {
		text, hasResult := strings.CutPrefix(query(readStatement, key), "=")
		if !hasResult {
			return result, cmp.Or(err, misuse(staysOpen))
		}
		if err := values.Unmarshal("result", []byte(text), &result); err != nil {
			return result, fault.New(ErrInvalidResult, "the transaction has committed, but its result does not fit the type %T: %w", result, err)
		}
		return result, nil
	}
	own, err := run(tx.native)
	if err != nil {
		return result, err
	}
	text, err := encodePayload("result", own)
	if err != nil {
		return result, Fatal(err)
	}
	if err := values.Unmarshal("result", text, &result); err != nil {
		return result, Fatal(fault.New(ErrInvalidArgument, "a later attempt could not read %w", err))
	}
	if query(writeStatement, string(text), key, transactionID) != "1" {
		// The function may have committed by itself, so this error is not Fatal, which would claim that the attempt has had no effect. If
		// it has committed, the next attempt finds the row without a result, and fails for good.
		return result, cmp.Or[error](err, fault.New(ErrInvalidArgument, "Transaction %s", staysOpen))
	}
	return result, nil
}
