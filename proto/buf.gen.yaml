version: v2
plugins:
  - local: protoc-gen-ts_proto
    out: ../packages/sdk/src/gen
    opt:
      - outputServices=grpc-js
      - outputServices=generic-definitions
      - exportCommonSymbols=false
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
    paths: [baton]
