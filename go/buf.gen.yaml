# `scripts/go-check.ts generate` runs this template. It is not in proto/, because `npm run gen` must not need Go.
version: v2
plugins:
  - local: [go, -C, tools, tool, protoc-gen-go]
    out: .
    opt: module=baton.invalid/baton.git/go
  - local: [go, -C, tools, tool, protoc-gen-go-grpc]
    out: .
    opt: module=baton.invalid/baton.git/go
inputs:
  - directory: ../proto
    paths: [../proto/baton]
