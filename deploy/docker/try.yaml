# Three nodes without TLS or tokens on localhost:12345 to 12347, for trying Tandem. See docs/operate/containers.md.
#   docker compose --file deploy/docker/try.yaml up --wait
# The program is not optimized, so that the first start is quick.
name: tandem-try

x-container: &container
  image: localhost/tandem-trial
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]

x-environment: &environment
  TANDEM_VOTER: a=http://127.0.0.1:12345,b=http://127.0.0.1:12346,c=http://127.0.0.1:12347
  TANDEM_CORS_ORIGIN: ${TANDEM_CORS_ORIGIN:-}
  # For `docker compose exec b tandem ...`.
  TANDEM_URL: http://127.0.0.1:12345,http://127.0.0.1:12346,http://127.0.0.1:12347

x-node: &node
  <<: *container
  # A node then has the same URL for its peers and for the host. Otherwise, the console takes the ports for a proxy.
  network_mode: service:network
  command: [serve, --insecure]
  healthcheck:
    test: curl --fail-with-body --silent --noproxy '*' "http://127.0.0.1:$${TANDEM_LISTEN#*:}/readyz"
    interval: 5s
    timeout: 5s
    start_period: 1m
  stop_grace_period: 30s

services:
  # Holds the network namespace and its ports, so that they outlive any node.
  network:
    <<: *container
    build: { context: ../.., dockerfile: deploy/docker/Dockerfile, target: trial }
    entrypoint: [sleep, infinity]
    # As process 1, sleep ignores SIGTERM.
    stop_signal: SIGKILL
    ports: ["127.0.0.1:12345-12347:12345-12347"]
  a:
    <<: *node
    environment: { <<: *environment, TANDEM_ID: a, TANDEM_LISTEN: "0.0.0.0:12345" }
    volumes: ["data-a:/var/lib/tandem"]
  b:
    <<: *node
    environment: { <<: *environment, TANDEM_ID: b, TANDEM_LISTEN: "0.0.0.0:12346" }
    volumes: ["data-b:/var/lib/tandem"]
  c:
    <<: *node
    environment: { <<: *environment, TANDEM_ID: c, TANDEM_LISTEN: "0.0.0.0:12347" }
    volumes: ["data-c:/var/lib/tandem"]

volumes:
  data-a:
  data-b:
  data-c:
