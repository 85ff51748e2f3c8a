package baton

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"
	"uuid"

	"google.golang.org/protobuf/proto"

	"baton.invalid/baton.git/go/batonpb"
	"baton.invalid/baton.git/go/internal/fault"
	"baton.invalid/baton.git/go/internal/transport"
)

const (
	workerSlotsDefault  = 10
	restartGraceDefault = 30 * time.Second
	// unnamedSource is the source of a manifest whose application has no name.
	unnamedSource = "worker"
	// The server allows 128 characters for the name, which also has the process id.
	hostBytesMax = 100
)

// newHello leaves the bounds of the options to the server, which refuses the first Hello with a message that names the field.
func newHello(options WorkerOptions, declared *declarations) (*batonpb.Hello, error) {
	source := cmp.Or(options.Source, unnamedSource)
	switch {
	case options.Prune && source == unnamedSource:
		return nil, fault.New(ErrInvalidArgument, "WorkerOptions.Prune needs a Source, or it would remove what other programs declare")
	case options.Prefetch < NoPrefetch:
		return nil, fault.New(ErrInvalidArgument, "WorkerOptions.Prefetch must be NoPrefetch or at least 0, got %d", options.Prefetch)
	case options.ShutdownTimeout < 0:
		return nil, fault.New(ErrInvalidArgument, "WorkerOptions.ShutdownTimeout must not be negative, got %v", options.ShutdownTimeout)
	}
	// The error is ignored, because the host name is only for display.
	host, _ := os.Hostname()
	host = host[:min(len(host), hostBytesMax)]
	hello := &batonpb.Hello{
		WorkerId: uuid.NewV4().String(),
		Name:     cmp.Or(options.Name, fmt.Sprintf("%s-%d", host, os.Getpid())),
		Tasks:    declared.tasks,
		Queues:   slices.Clone(options.Queues),
		Slots:    clampedInt32(cmp.Or(options.Slots, workerSlotsDefault)),
		Prefetch: clampedInt32(max(0, options.Prefetch)),
		Labels:   map[string]string{},
		Host:     host,
		Pid:      int32(os.Getpid()),
		Sdk:      transport.SDK,
		LeaseMs:  milliseconds(options.Lease),
		Manifest: &batonpb.Manifest{
			Source:         source,
			Version:        options.Version,
			CodeVersion:    cmp.Or(options.CodeVersion, os.Getenv("BATON_CODE_VERSION")),
			Subscriptions:  declared.subscriptions,
			Schedules:      declared.schedules,
			RestartGraceMs: proto.Int32(clampedInt32(int(milliseconds(cmp.Or(options.RestartGrace, restartGraceDefault))))),
			StopsIfRefused: proto.Bool(true),
		},
	}
	if options.Prefetch == 0 {
		// The list of lost attempts stays empty, because the worker lists all that it holds in Hello.held.
		hello.AutomaticPrefetch = &batonpb.AutomaticPrefetch{}
	}
	if options.Prune {
		hello.Manifest.Prunes = []string{"task", "subscription", "schedule"}
	}
	if options.Version != "" {
		hello.Labels["version"] = options.Version
	}
	maps.Copy(hello.Labels, options.Labels)
	if len(hello.Queues) == 0 {
		hello.Queues = declared.queues()
	}
	if _, err := proto.Marshal(hello); err != nil {
		return nil, fault.New(ErrInvalidArgument, "the names and options of a worker and its tasks must be valid UTF-8: %w", err)
	}
	return hello, nil
}
