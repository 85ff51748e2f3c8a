// Package link is the worker's side of docs/protocol.md: it keeps a stream to a server, a lease,
// and the attempts that the worker holds. It knows nothing of tasks, types or JSON.
//
// What it guarantees:
//   - An outcome is kept until a server has acknowledged it, and is sent again on each new stream.
//   - No attempt starts without a lease, and no attempt starts twice.
//   - An attempt lasts until its handler ends or a server stops it. An expired lease aborts only
//     the handlers that ask for that.
//   - Whatever a handler does after its attempt has ended changes nothing.
//   - Everything that waits is bounded. At a bound, no further job starts.
//
// One mutex guards all state, and is never held while a goroutine blocks or runs a user's code.
// Unexported methods need it, unless they say otherwise. Each stream has a reading and a writing
// goroutine, each handler has its own, and Run acts on all deadlines.
package link

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/transport"
)

// tickInterval is the precision of grace periods and progress. An idle worker does not tick.
const tickInterval = 50 * time.Millisecond

// Config is what a link needs from its worker.
type Config struct {
	// Hello has all but the fields connection and held. The link owns it from now on.
	Hello  *batonpb.Hello
	Dial   Dial
	Logger *slog.Logger
	// Run is called in a new goroutine for each attempt. It must call Returned and then Finish.
	Run func(*Attempt)
	// AbortsOnLeaseExpiry must not block.
	AbortsOnLeaseExpiry func(task string) bool
	// ShutdownTimeout is how long a drain may take until it is forced. Zero means no limit.
	ShutdownTimeout time.Duration
}

type linkPhase int

const (
	linkRunning linkPhase = iota
	linkDraining
	linkEnded
)

// A Link connects one worker to the servers. It runs once.
type Link struct {
	config         Config
	now            func() instant
	log            *workerLog
	handlerContext context.Context
	ready          chan struct{}
	tickNow        chan struct{}
	// network counts the goroutines that use a connection.
	network sync.WaitGroup

	mutex     sync.Mutex
	phase     linkPhase
	isTicking bool
	shutdown  shutdown
	hello     *batonpb.Hello
	// welcome is the latest one, or nil.
	welcome *batonpb.Welcome
	isReady bool
	// session is nil between two connections.
	session *session
	// streamPeer is the server of the latest stream. New connections try it last.
	streamPeer transport.Peer
	// outage is why the latest connection has failed.
	outage  error
	lease   lease
	renewer renewer

	// held has the attempts in all phases, by their job.
	held                       map[string]*Attempt
	arrivalCount               int64
	waiting                    []*Attempt
	running                    map[*Attempt]struct{}
	waitingSlots, runningSlots int
	disowned                   map[string]disownedHandler
	abandonedCount             int

	outcomes outcomeQueue
	logs     logQueue
	progress progressQueue
	appends  appendQueue
}

// New returns a link that has not connected yet.
func New(config Config) *Link {
	return &Link{
		config:   config,
		now:      systemClock,
		log:      newWorkerLog(config.Logger),
		ready:    make(chan struct{}),
		tickNow:  make(chan struct{}, 1),
		hello:    config.Hello,
		lease:    lease{length: milliseconds(config.Hello.LeaseMs)},
		shutdown: shutdown{forcedAt: never},
		held:     map[string]*Attempt{},
		running:  map[*Attempt]struct{}{},
		disowned: map[string]disownedHandler{},
		outcomes: newOutcomeQueue(),
		progress: progressQueue{waiting: map[*Attempt]*batonpb.ProgressReport{}},
		appends:  appendQueue{writers: map[int64]*chunkWriter{}, unsent: map[*chunkWriter]struct{}{}},
	}
}

// Run works until the worker has shut down. The end of ctx starts a drain. Handlers get the values
// of ctx, but not its end.
func (l *Link) Run(ctx context.Context) error {
	defer l.log.start()()
	connections, disconnect := context.WithCancel(context.Background())
	defer disconnect()
	l.mutex.Lock()
	l.handlerContext = context.WithoutCancel(ctx)
	l.lease.answeredAt = l.now()
	l.mutex.Unlock()
	defer context.AfterFunc(ctx, l.Drain)()
	l.network.Go(func() { l.stayConnected(connections) })

	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		l.mutex.Lock()
		pause, hasEnded := l.tick(connections), l.phase == linkEnded
		l.mutex.Unlock()
		if hasEnded {
			break
		}
		timer.Reset(pause)
		select {
		case <-timer.C:
		case <-l.tickNow:
		}
	}
	l.closeStream()
	disconnect()
	l.awaitNetwork()
	return l.result(ctx)
}

// tick acts on what is due, and returns the time until the next tick.
func (l *Link) tick(connections context.Context) time.Duration {
	now := l.checkLease()
	l.abortIfOrphaned(now)
	l.tickShutdown(now)
	l.endGracePeriods(now)
	l.startWaiting()
	dueAt := l.tickSession(now)
	l.tickRenewer(connections, now)
	l.endIfDone(now)
	if len(l.progress.waiting) > 0 {
		l.wakeWriter()
	}
	l.isTicking = !l.isIdle() || l.phase != linkRunning
	if l.isTicking {
		dueAt = min(dueAt, now+tickInterval)
		if l.lease.isValid(now) {
			// A handler must be aborted before a server can reassign its job.
			dueAt = min(dueAt, l.lease.endsAt)
		}
	}
	return dueAt - now
}

func (l *Link) wakeTicker() {
	select {
	case l.tickNow <- struct{}{}:
	default:
	}
}

// Ready is closed when a server has accepted the worker and its declarations for the first time.
func (l *Link) Ready() <-chan struct{} { return l.ready }

// Welcome returns the latest Welcome, which has the server's limits. Do not change it.
func (a *Attempt) Welcome() *batonpb.Welcome {
	a.link.mutex.Lock()
	defer a.link.mutex.Unlock()
	return a.link.welcome
}

// Stats is the state of a link at one moment.
type Stats struct {
	IsConnected, IsDraining      bool
	RunningCount, AbandonedCount int
}

// Stats can be called at any time.
func (l *Link) Stats() Stats {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return Stats{
		IsConnected: l.isOpen(), IsDraining: l.phase != linkRunning,
		RunningCount: len(l.running), AbandonedCount: l.abandonedCount,
	}
}
