package link

import (
	"cmp"
	"context"
	"math/rand/v2"
	"time"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/transport"
)

const (
	// With this pause, half a default lease has room for renewalCallsMax calls.
	renewalPauseMin = 400 * time.Millisecond
	renewalCallsMax = 8
)

// A renewer renews the lease with RenewLease calls while the stream fails to renew it. Any server
// can answer these calls.
//
// Behind a load balancer the worker cannot choose its server, and the one that it reaches may be
// frozen or cut off from the database. So a call without a quick answer stays open, and the next
// one goes out on a new connection. The first connection that gets the lease renewed is kept.
type renewer struct {
	// failedPeer is the server of the latest call that has not renewed the lease.
	failedPeer transport.Peer
	dueAt      instant
	// calls has the function that cancels each open call, by the call's context.
	calls map[context.Context]context.CancelFunc
	kept  Connection
	pause time.Duration
	// isOnlyServer is set if the cluster has no other server that a new connection could reach.
	isOnlyServer bool
}

func (l *Link) tickRenewer(ctx context.Context, now instant) {
	r := &l.renewer
	if l.isIdle() || !l.lease.needsRenewals(now) {
		l.restRenewer()
		return
	}
	if now < r.dueAt || len(r.calls) >= renewalCallsMax {
		return
	}
	if r.calls == nil {
		r.calls, r.pause = map[context.Context]context.CancelFunc{}, renewalPauseMin
	}
	if r.isOnlyServer {
		l.planRenewal(now, l.lease.length)
	} else {
		l.planRenewal(now, r.pause)
	}
	connection, avoid := r.kept, cmp.Or(r.failedPeer, l.streamPeer)
	r.kept = nil
	request := &batonpb.RenewLeaseRequest{WorkerId: l.hello.WorkerId, LeaseMs: l.hello.LeaseMs}
	// The call times out after one lease, because a later answer would grant an expired lease.
	call, cancel := context.WithTimeout(ctx, l.lease.length)
	r.calls[call] = cancel
	l.network.Go(func() {
		defer cancel()
		var response *batonpb.RenewLeaseResponse
		var err error
		if connection == nil {
			connection, err = l.config.Dial(call, avoid)
		}
		// Errors need no log here: the stream fails for the same causes, and logs them.
		if err == nil {
			response, _ = connection.RenewLease(call, request)
		}
		l.mutex.Lock()
		defer l.mutex.Unlock()
		l.receiveRenewal(call, connection, now, response)
	})
}

// receiveRenewal handles the end of a RenewLease call. The response is nil if the call has failed,
// and the connection is nil if the dial has failed.
func (l *Link) receiveRenewal(call context.Context, connection Connection, sentAt instant, response *batonpb.RenewLeaseResponse) {
	r, now := &l.renewer, l.now()
	if r.calls[call] == nil {
		l.closeConnection(connection)
		return
	}
	delete(r.calls, call)
	r.isOnlyServer = response != nil && !response.HasOtherServers
	if response.GetLeaseMs() > 0 {
		r.cancelCalls()
		l.keepConnection(connection)
		// The pause follows the latency of this call. If the database is slow, every answer is
		// late, and more calls would not help.
		r.pause, r.dueAt = max(renewalPauseMin, (now-sentAt)*3/2), sentAt+l.lease.length/4
	} else {
		// Without a growing pause, a fleet would flood its servers during an outage.
		r.pause = min(r.pause*3/2, l.lease.length)
		if connection != nil {
			r.failedPeer = connection.Peer()
		}
		if r.isOnlyServer {
			l.keepConnection(connection)
			l.planRenewal(now, r.pause)
		} else {
			l.closeConnection(connection)
		}
	}
	if response != nil {
		l.extendLease(sentAt + milliseconds(response.LeaseMs))
	}
}

func (l *Link) planRenewal(now instant, pause time.Duration) {
	pause = min(pause, l.lease.length/2)
	l.renewer.dueAt = now + pause - rand.N(pause/4)
}

func (l *Link) restRenewer() {
	r := &l.renewer
	if r.calls == nil {
		return
	}
	r.cancelCalls()
	l.keepConnection(nil)
	*r = renewer{}
}

func (r *renewer) cancelCalls() {
	for _, cancel := range r.calls {
		cancel()
	}
	clear(r.calls)
}

func (l *Link) keepConnection(connection Connection) {
	l.closeConnection(l.renewer.kept)
	l.renewer.kept = connection
}

// closeConnection closes a connection in a goroutine, because the caller holds the mutex.
func (l *Link) closeConnection(connection Connection) {
	if connection != nil {
		l.network.Go(connection.Close)
	}
}
