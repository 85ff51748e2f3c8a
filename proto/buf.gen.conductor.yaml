version: v2
plugins:
  - local: protoc-gen-ts_proto
    out: ../packages/server/src/compat/gen
    opt:
      - outputServices=grpc-js
      - importSuffix=.ts
      - enumsAsLiterals=true
      - oneof=unions-value
      - env=node
      - forceLong=number
      - esModuleInterop=true
      - outputJsonMethods=false
      - outputPartialMethods=true
inputs:
  - directory: .
    paths: [conductor, orchestrator]
