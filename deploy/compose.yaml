# Three nodes behind HAProxy, at http://127.0.0.1:8080. See docs/operators/containers.md.
name: rookery

x-node: &node
  build: {context: .., dockerfile: deploy/Containerfile}
  restart: unless-stopped
  # A node with very many clients takes up to 30 minutes to redirect them.
  stop_grace_period: 31m
  # There are no ulimits, because a container does not start if they exceed what its host allows.
  cap_drop: [ALL]
  secrets: [cluster-secret]
  environment:
    ROOKERY_GOSSIP: 0.0.0.0:7946
    ROOKERY_PEER: 0.0.0.0:7947
    ROOKERY_JOIN: 10.99.1.2:7946,10.99.2.2:7946,10.99.3.2:7946
    ROOKERY_BOOTSTRAP_EXPECT: "3"
    ROOKERY_CLUSTER_SECRET_FILE: /run/secrets/cluster-secret
    ROOKERY_METRICS_LISTEN: 0.0.0.0:9091
    ROOKERY_TRUSTED_PROXIES: 10.99.4.2
    ROOKERY_PUBLIC_URL: ${PUBLIC_URL:-ws://127.0.0.1:8080}

services:
  node1:
    <<: *node
    command: [serve, --node-name=node1, --advertise=10.99.1.2]
    networks: {default: {ipv4_address: 10.99.1.2}}
    volumes: ["node1:/data"]
  node2:
    <<: *node
    command: [serve, --node-name=node2, --advertise=10.99.2.2]
    networks: {default: {ipv4_address: 10.99.2.2}}
    volumes: ["node2:/data"]
  node3:
    <<: *node
    command: [serve, --node-name=node3, --advertise=10.99.3.2]
    networks: {default: {ipv4_address: 10.99.3.2}}
    volumes: ["node3:/data"]
  haproxy:
    image: docker.io/library/haproxy:lts
    restart: unless-stopped
    environment: {BIND: ":8080", NODE1: "10.99.1.2:8080", NODE2: "10.99.2.2:8080", NODE3: "10.99.3.2:8080", CONNECTIONS: "5000"}
    networks: {default: {ipv4_address: 10.99.4.2}}
    ports: ["${PUBLISH:-127.0.0.1:8080}:8080"]
    volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro"]

# The addresses are fixed so that the nodes can trust HAProxy's alone.
networks:
  default:
    ipam: {config: [{subnet: 10.99.0.0/21}]}

secrets:
  cluster-secret: {environment: CLUSTER_SECRET}

volumes: {node1: {}, node2: {}, node3: {}}
