// Package baton is the Go SDK of Baton, a distributed job scheduler on PostgreSQL.
//
// A [Task] names a kind of work and the types of its input and result. A [Client] enqueues jobs of a task, also inside a database
// transaction, starts and signals runs of a [Workflow], and emits events. A [Worker] runs the jobs. Durable functions are written in
// TypeScript or Python, and can call tasks that are written in Go.
//
// The package batontest tests handlers, batonotel records spans and metrics, and batonpb has the generated code of the gRPC API.
//
// The guide is docs/go.md in Baton's repository, and /docs/go on every server.
package baton
