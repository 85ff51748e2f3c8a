package baton

// Submits that arrive while an earlier one awaits its response form the next group, which is one call and one commit (ADR 21). A lone submit
// is sent at once. A group gets only one try. If that does not succeed, each caller goes on by itself, under its own context, and so gets
// its own error.

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
	"baton.invalid/baton.git/go/internal/transport"
)

const (
	// groupJobsMax bounds a group, which the server writes in one statement. The TypeScript SDK has the same bounds.
	groupJobsMax = 200
	// groupBytesMax stays below the 1 MiB at which nginx refuses a request by default.
	groupBytesMax = 1000 << 10
	// A larger job is sent alone. Only one group is in flight at a time, so grouping large jobs would lower the throughput.
	groupedJobBytesMax = 16 << 10
	// After this time, the next group is sent without waiting for the current one, which may be blocked by a database lock.
	groupWaitMax = 250 * time.Millisecond
	// No groups are sent for this time after one was declined. The cause, such as a bad input, tends to last.
	groupCooldown = time.Second
)

// submitQueue has the submits that wait for a group. It needs no bound, because each entry belongs to a blocked goroutine.
type submitQueue struct {
	channel *transport.Channel

	mutex      sync.Mutex
	waiting    []*queuedSubmit
	isSending  bool
	coolsUntil time.Time
}

type queuedSubmit struct {
	spec  *batonpb.JobSpec
	bytes int
	// done is closed once the fields below it are set. Without a response or an error, the server has declined the group.
	done     chan struct{}
	try      submitTry
	index    int
	isAlone  bool
	response *batonpb.SubmitResponse
	err      error
}

// submit sends one job whose input is sealed.
func (c *Client) submit(ctx context.Context, spec *batonpb.JobSpec) (*batonpb.SubmitResponse, error) {
	// With a token function, each call can have another caller. A debounced job needs a lookup of its own, for which a server would decline the group.
	if bytes := proto.Size(spec); !c.endpoint.HasTokenFunction() && spec.Debounce == nil && bytes <= groupedJobBytesMax {
		if response, err := c.submitInGroup(ctx, spec, bytes); response != nil || err != nil {
			return response, err
		}
	}
	send := func(ctx context.Context) (*batonpb.SubmitResponse, error) {
		return batonpb.NewJobServiceClient(c.channel).Submit(ctx, spec)
	}
	return submitOnce(ctx, send, c.recoverJob(0))
}

// submitInGroup returns neither a response nor an error if the job has surely not been accepted, and should be sent alone.
func (c *Client) submitInGroup(ctx context.Context, spec *batonpb.JobSpec, bytes int) (*batonpb.SubmitResponse, error) {
	queued := &queuedSubmit{spec: spec, bytes: bytes, done: make(chan struct{})}
	if ctx.Err() != nil || !c.submits.add(queued) {
		return nil, nil
	}
	select {
	case <-queued.done:
	case <-ctx.Done():
		if c.submits.remove(queued) {
			return nil, transport.ContextError(ctx)
		}
		return nil, fault.InDoubt(transport.ContextError(ctx))
	}
	switch err := queued.err; {
	case err == nil:
		return queued.response, nil
	// A refusal by a limit is uncertain too: a proxy may have delivered the group twice, and only the second copy may have been refused.
	case mayHaveCommitted(err), !queued.isAlone && errors.Is(err, ErrResourceExhausted):
		return settle(ctx, queued.try, err, c.recoverJob(queued.index))
	case queued.isAlone && !transport.WasNeverSent(err):
		return nil, err
	default:
		return nil, nil
	}
}

// add returns false during a cooldown.
func (q *submitQueue) add(queued *queuedSubmit) bool {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if time.Now().Before(q.coolsUntil) {
		return false
	}
	q.waiting = append(q.waiting, queued)
	if !q.isSending {
		q.isSending = true
		go q.sendGroups()
	}
	return true
}

// remove returns false if the job has been sent.
func (q *submitQueue) remove(queued *queuedSubmit) bool {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	at := slices.Index(q.waiting, queued)
	if at >= 0 {
		q.waiting = slices.Delete(q.waiting, at, at+1)
	}
	return at >= 0
}

// sendGroups runs while jobs wait. If a group is slow, another goroutine takes the queue over.
func (q *submitQueue) sendGroups() {
	for {
		var takeOver *time.Timer
		q.sendGroup(func() { takeOver = time.AfterFunc(groupWaitMax, q.sendGroups) })
		if takeOver != nil && !takeOver.Stop() {
			return
		}
		// Yielding lets the callers that have just got their responses add their next jobs to the next group.
		runtime.Gosched()
		q.mutex.Lock()
		q.isSending = len(q.waiting) > 0
		isIdle := !q.isSending
		q.mutex.Unlock()
		if isIdle {
			return
		}
	}
}

// sendGroup takes its jobs only once there is a connection, so that a caller who gives up before that knows that nothing was sent.
func (q *submitQueue) sendGroup(onSend func()) {
	ctx, cancel := context.WithTimeout(context.Background(), transport.CallTimeout)
	defer cancel()
	var group []*queuedSubmit
	var responses []*batonpb.SubmitResponse
	var try submitTry
	isConnected := false
	err := q.channel.Use(ctx, func(conn *transport.Conn) (err error) {
		if isConnected, group = true, q.takeGroup(); len(group) == 0 {
			return nil
		}
		onSend()
		try = newSubmitTry()
		responses, err = sendJobs(transport.WithRequestID(ctx, try.requestID), batonpb.NewJobServiceClient(conn.Submits()), group)
		return err
	})
	if !isConnected {
		group = q.takeAll()
	}
	if len(group) > 1 && len(responses) == 0 && !transport.IsTransient(err) {
		q.mutex.Lock()
		q.coolsUntil = time.Now().Add(groupCooldown)
		q.mutex.Unlock()
	}
	for index, queued := range group {
		queued.try, queued.index, queued.isAlone, queued.err = try, index, len(group) == 1, err
		if len(responses) > 0 {
			queued.response = responses[index]
		}
		close(queued.done)
	}
}

func (q *submitQueue) takeAll() []*queuedSubmit {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	all := q.waiting
	q.waiting = nil
	return all
}

// takeGroup stops before a job that repeats a key of the group, because the server would decline that group.
func (q *submitQueue) takeGroup() []*queuedSubmit {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	count, bytes, keys := 0, 0, map[string]bool{}
	for _, queued := range q.waiting[:min(len(q.waiting), groupJobsMax)] {
		if bytes += queued.bytes; bytes > groupBytesMax || keys[queued.spec.IdempotencyKey] || keys[queued.spec.UniqueKey] {
			break
		}
		keys[queued.spec.IdempotencyKey], keys[queued.spec.UniqueKey], keys[""] = true, true, false
		count++
	}
	group := slices.Clone(q.waiting[:count])
	q.waiting = slices.Delete(q.waiting, 0, count)
	return group
}

// sendJobs returns a response for each job, or none.
func sendJobs(ctx context.Context, jobs batonpb.JobServiceClient, group []*queuedSubmit) ([]*batonpb.SubmitResponse, error) {
	if len(group) == 1 {
		response, err := jobs.Submit(ctx, group[0].spec)
		if err != nil {
			return nil, err
		}
		return []*batonpb.SubmitResponse{response}, nil
	}
	request := &batonpb.SubmitManyRequest{Jobs: make([]*batonpb.JobSpec, len(group))}
	for index, queued := range group {
		request.Jobs[index] = queued.spec
	}
	response, err := jobs.SubmitGroup(ctx, request)
	if count := len(response.GetJobs()); count != 0 && count != len(group) {
		return nil, fault.New(fault.Internal, "the server answered a group of %d jobs with %d", len(group), count)
	}
	return response.GetJobs(), err
}
