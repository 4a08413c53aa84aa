# A three-member cluster for development, without TLS or authentication. See docs/operate/containers.md.
#   From the host:       LOCKSTEP_ENDPOINTS=127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379
#   From other services: LOCKSTEP_ENDPOINTS=lockstep-1:2379,lockstep-2:2379,lockstep-3:2379

x-member: &member
  # The services share one cached build. A common `image` name would make them race for that tag.
  build: .
  restart: unless-stopped
  stop_grace_period: 20s
  # Unlike the image's liveness check, this one requires a quorum, so that `depends_on` can wait for it.
  healthcheck:
    # The image has no curl, and `lockstep health` would need a password once authentication is enabled.
    test: bash -c 'exec <>/dev/tcp/127.0.0.1/2381 && printf "GET /readyz HTTP/1.0\r\n\r\n" >&0 && grep -q "^HTTP/1.1 200"'
    interval: 2s
    timeout: 10s
    start_period: 60s

x-environment: &environment
  LOCKSTEP_INITIAL_CLUSTER: lockstep-1=lockstep-1:2380,lockstep-2=lockstep-2:2380,lockstep-3=lockstep-3:2380
  # Without a password, the image listens on the network only if told to.
  LOCKSTEP_LISTEN: 0.0.0.0:2379
  # For the health check, which then also works with TLS.
  LOCKSTEP_METRICS_LISTEN: 127.0.0.1:2381
  # For the CLI under `docker compose exec`.
  LOCKSTEP_ENDPOINTS: lockstep-1:2379,lockstep-2:2379,lockstep-3:2379

# The http:// peer URLs trust Compose's private network, even once the cluster has a password.
services:
  lockstep-1:
    <<: *member
    environment:
      <<: *environment
      LOCKSTEP_NAME: lockstep-1
      LOCKSTEP_PEER_ADVERTISE: http://lockstep-1:2380
      LOCKSTEP_ADVERTISE: 127.0.0.1:2379
    ports: ['127.0.0.1:2379:2379']
    volumes: ['data-1:/var/lib/lockstep']

  lockstep-2:
    <<: *member
    environment:
      <<: *environment
      LOCKSTEP_NAME: lockstep-2
      LOCKSTEP_PEER_ADVERTISE: http://lockstep-2:2380
      LOCKSTEP_ADVERTISE: 127.0.0.1:22379
    ports: ['127.0.0.1:22379:2379']
    volumes: ['data-2:/var/lib/lockstep']

  lockstep-3:
    <<: *member
    environment:
      <<: *environment
      LOCKSTEP_NAME: lockstep-3
      LOCKSTEP_PEER_ADVERTISE: http://lockstep-3:2380
      LOCKSTEP_ADVERTISE: 127.0.0.1:32379
    ports: ['127.0.0.1:32379:2379']
    volumes: ['data-3:/var/lib/lockstep']

volumes:
  data-1:
  data-2:
  data-3:
