version: v2
plugins:
  - local: protoc-gen-go
    out: proto
    opt: paths=source_relative
  # The server decodes ClientFrame for every message; reflection would cost over 10% of one.
  - local: protoc-gen-go-vtproto
    out: proto
    types: [rookery.client.v1.ClientFrame]
    opt: [paths=source_relative, features=unmarshal]
