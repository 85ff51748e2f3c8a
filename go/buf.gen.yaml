# `scripts/go-check.ts generate` runs this template. It is not in proto/, because `npm run gen` must not need Go.
version: v2
managed:
  enabled: true
  override:
    - file_option: go_package
      path: baton/v1
      value: baton.invalid/baton.git/go/internal/gen
plugins:
  - local: [go, -C, tools, tool, protoc-gen-go]
    out: .
    opt: module=baton.invalid/baton.git/go
  - local: [go, -C, tools, tool, protoc-gen-go-grpc]
    out: .
    opt: module=baton.invalid/baton.git/go
inputs:
  - directory: ../proto
    paths:
      - ../proto/baton/v1/access.proto
      - ../proto/baton/v1/app_event.proto
      - ../proto/baton/v1/call.proto
      - ../proto/baton/v1/function.proto
      - ../proto/baton/v1/job.proto
      - ../proto/baton/v1/limit.proto
      - ../proto/baton/v1/schedule.proto
      - ../proto/baton/v1/stream.proto
      - ../proto/baton/v1/value.proto
      - ../proto/baton/v1/worker.proto
      - ../proto/baton/v1/workflow.proto
