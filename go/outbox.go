package baton

// The format of the entries is in "Outbox" in docs/protocol.md.
//
// Within a handler, each call here is a follow-up (see followUpCall): it gets an automatic key, so that a retry of the handler does not
// repeat it. "defer client.startSubmit(…)(&err)" and startRun begin a span at once, and end it with the call's error.

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/timestamppb"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
	"baton.invalid/baton.git/go/internal/values"
)

// EnqueueTx enqueues a job if and only if the transaction commits.
//
// If the outbox is in Baton's database, the handle's ID is that of the job, and you can wait for its result after the commit. With an outbox
// in another database the job gets another id, so the handle's methods fail with [ErrJobNotFound]. The handle never has IsDuplicate.
func (t *Task[In, Out]) EnqueueTx(ctx context.Context, client *Client, tx Tx, input In, options ...JobOption) (_ *JobHandle[Out], err error) {
	followUps := newOutboxCall(ctx, client)
	defer followUps.end(&err)
	request := followUps.keyedJob(t.Request(input, options...).withoutGivenSecrets(ctx, client))
	if request.err != nil {
		return nil, request.err
	}
	requests := []JobRequest{request}
	defer client.startSubmit(ctx, requests)(&err)
	ids, err := client.writeEntries(ctx, tx, requests[0].outboxEntry())
	if err != nil {
		return nil, err
	}
	return t.Job(client, ids[0]), nil
}

// EnqueueManyTx is [Task.EnqueueTx] for jobs of any tasks, in one statement. The server accepts or refuses each job by itself.
func (c *Client) EnqueueManyTx(ctx context.Context, tx Tx, requests []JobRequest) (_ []*JobHandle[json.RawMessage], err error) {
	followUps := newOutboxCall(ctx, c)
	defer followUps.end(&err)
	requests = allWithoutGivenSecrets(ctx, c, requests)
	for index, request := range requests {
		requests[index] = followUps.keyedJob(request)
	}
	if err := checkRequests(requests); err != nil || len(requests) == 0 {
		return nil, err
	}
	defer c.startSubmit(ctx, requests)(&err)
	entries := make([]outboxEntry, len(requests))
	for index, request := range requests {
		entries[index] = request.outboxEntry()
	}
	ids, err := c.writeEntries(ctx, tx, entries...)
	var handles []*JobHandle[json.RawMessage]
	for _, id := range ids {
		handles = append(handles, &JobHandle[json.RawMessage]{ID: id, client: c})
	}
	return handles, err
}

// StartTx starts a run if and only if the transaction commits. Its handle is like that of [Task.EnqueueTx].
func (w *Workflow[In, Out]) StartTx(ctx context.Context, client *Client, tx Tx, input In, options ...RunOption) (_ *RunHandle[Out], err error) {
	// Events are outbox entries with a reserved workflow name. Without this check, an untrusted workflow name could emit any event.
	if w.name == eventEntryName {
		return nil, fault.New(ErrInvalidArgument, "%q is not the name of a workflow; use EmitTx", w.name)
	}
	request, text, err := w.request(input, options)
	if err != nil {
		return nil, err
	}
	followUps := newOutboxCall(ctx, client)
	defer followUps.end(&err)
	if err := followUps.keyRun(request, text); err != nil {
		return nil, err
	}
	defer client.startRun(ctx, request)(&err)
	ids, err := client.writeEntries(ctx, tx, runEntry(request, text))
	if err != nil {
		return nil, err
	}
	return w.Run(client, ids[0]), nil
}

// SignalTx sends a signal to the run if and only if the transaction commits.
func (h *RunHandle[Out]) SignalTx(ctx context.Context, tx Tx, signal Signal) (err error) {
	if signal.Name == "" {
		return fault.New(ErrInvalidArgument, "a signal needs a name")
	}
	text, err := encodePayload("payload", signal.Payload)
	if err != nil {
		return err
	}
	followUps := newOutboxCall(ctx, h.client)
	defer followUps.end(&err)
	signal.ID, err = followUps.signalID(&batonpb.RunAddress{RunId: h.ID}, signal, text)
	if err != nil {
		return err
	}
	options := map[string]any{"name": signal.Name, "id": nullIfEmpty(signal.ID)}
	_, err = h.client.writeEntries(ctx, tx, outboxEntry{Kind: "signal", Name: h.ID, Input: string(values.Respell(text)), Options: options})
	return err
}

// EmitTx emits an event if and only if the transaction commits.
func (c *Client) EmitTx(ctx context.Context, tx Tx, event Event) (err error) {
	if event.Name == "" {
		return fault.New(ErrInvalidArgument, "an event needs a name")
	}
	text, err := encodePayload("payload", event.Payload)
	if err != nil {
		return err
	}
	followUps := newOutboxCall(ctx, c)
	defer followUps.end(&err)
	event.ID, err = followUps.eventID(event, text)
	if err != nil {
		return err
	}
	// The SQL function baton_outbox.emit has no argument for the trace, so this builds the same row itself.
	options := map[string]any{
		"correlationId":  event.Name,
		"idempotencyKey": nullIfEmpty(event.ID),
		"traceParent":    nullIfEmpty(cmp.Or(event.TraceParent, c.telemetry.TraceParent(ctx))),
	}
	if len(event.Tags) > 0 {
		options["tags"] = event.Tags
	}
	_, err = c.writeEntries(ctx, tx, outboxEntry{Kind: "run", Name: eventEntryName, Input: string(values.Respell(text)), Options: options})
	return err
}

// eventEntryName marks an entry of the kind "run" as an app event. No workflow can have this name.
const eventEntryName = "*app event"

// outboxEntry has the arguments of the SQL function baton_outbox.enqueue, which drops the options that are null.
type outboxEntry struct {
	Kind      string         `json:"kind"`
	Name      string         `json:"name"`
	Input     string         `json:"input"`
	Options   map[string]any `json:"options"`
	Namespace string         `json:"namespace"`
}

func (r JobRequest) outboxEntry() outboxEntry {
	options := outboxOptions(r.spec.ProtoReflect())
	delete(options, "task")
	delete(options, "input")
	if wants, ok := options["wants"].(map[string]any); ok {
		maps.Copy(options, wants)
		delete(options, "wants")
	}
	entry := outboxEntry{Kind: "job", Name: r.spec.Task, Options: options}
	if values.IsJSON(r.spec.InputContentType) {
		entry.Input = string(values.Respell(r.spec.Input))
		if strings.Contains(entry.Input, "${secret.") {
			// The input's secret references are already escaped. Without this option, the SQL function would escape them again.
			options["fillSecrets"] = true
		}
	} else {
		entry.Input = `"` + base64.StdEncoding.EncodeToString(r.spec.Input) + `"`
	}
	return entry
}

func runEntry(request *batonpb.StartRunRequest, input []byte) outboxEntry {
	options := outboxOptions(request.ProtoReflect())
	delete(options, "workflow")
	return outboxEntry{Kind: "run", Name: request.Workflow, Input: string(values.Respell(input)), Options: options}
}

// outboxOptions returns the fields that are set, under their names in REST. So a new option needs no code here. The package protojson would
// write 64-bit numbers as strings, which the server reads as durations with a unit.
func outboxOptions(message protoreflect.Message) map[string]any {
	options := map[string]any{}
	for field, value := range message.Range {
		switch {
		case field.IsList():
			items := make([]any, value.List().Len())
			for index := range items {
				items[index] = value.List().Get(index).Interface()
			}
			options[field.JSONName()] = items
		case field.IsMap():
			labels := map[string]any{}
			for name, label := range value.Map().Range {
				labels[name.String()] = label.Interface()
			}
			options[field.JSONName()] = labels
		case field.Message() == nil:
			options[field.JSONName()] = value.Interface()
		default:
			if instant, ok := value.Message().Interface().(*timestamppb.Timestamp); ok {
				options[field.JSONName()] = instant.AsTime().Format("2006-01-02T15:04:05.000Z")
			} else {
				options[field.JSONName()] = outboxOptions(value.Message())
			}
		}
	}
	return options
}

func nullIfEmpty(text string) any {
	if text == "" {
		return nil
	}
	return text
}

const writeEntriesStatement = `select string_agg(baton_outbox.enqueue(kind, name, input, options, namespace)::text, ',')
  from json_to_recordset($1::text::json) as entry(kind text, name text, input text, options jsonb, namespace text)`

// writeEntries returns the ids of the entries, in their order. An error of the driver stays in the chain, so that the application can
// still recognise a serialisation failure.
func (c *Client) writeEntries(ctx context.Context, tx Tx, entries ...outboxEntry) ([]string, error) {
	if tx.queryText == nil {
		return nil, fault.New(ErrInvalidArgument, "the Tx is empty; make it with PgxTx or SQLTx")
	}
	for index := range entries {
		entries[index].Namespace = c.endpoint.Namespace
		if id := startedBy(ctx); id != nil {
			entries[index].Options["startedBy"] = *id
		}
	}
	argument, err := values.Marshal("entries", entries)
	if err != nil {
		return nil, fault.New(ErrInvalidArgument, "cannot write the outbox entry: %w", err)
	}
	ids, err := tx.queryText(ctx, writeEntriesStatement, string(argument))
	if driverErr, ok := errors.AsType[sqlStateError](err); ok && driverErr.SQLState() == invalidSchemaName {
		return nil, fmt.Errorf("baton: this database has no outbox; run \"baton outbox install\": %w", err)
	}
	if err != nil {
		return nil, fmt.Errorf("baton: cannot write the outbox entry: %w", err)
	}
	return strings.Split(ids, ","), nil
}

// The errors of both pgx and lib/pq have this method.
type sqlStateError interface {
	error
	SQLState() string
}

const invalidSchemaName = "3F000"
