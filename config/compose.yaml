# Three secure nodes on one machine; containers.md explains their use. In this directory:
#
#   docker compose up -d --wait
#
# Other containers of this network reach them at https://n1:3000, n2 and n3. This machine reaches
# them at https://localhost:3001, 3002 and 3003.
name: consens

x-container: &container
  build:
    context: ..
    dockerfile: config/Dockerfile
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-environment: &environment
  CONSENS_NODES: n1,n2,n3
  CONSENS_SECRET: /secret/secret
  CONSENS_LIMITS_MEMORY: 20% # of the machine; remove it if you give each node a mem_limit
  TMPDIR: /backups # for backups to stdout; a tmpfs would count as memory

x-node: &node
  <<: *container
  restart: unless-stopped
  stop_grace_period: 30s
  # No node waits for another's health: none is ready before all have started.
  depends_on:
    init:
      condition: service_completed_successfully

services:
  # Writes the secret if there is none, and ca.pem, which clients may mount. Only with a new secret does
  # it order n1 to found the cluster, so nodes that have lost their volumes wait.
  init:
    <<: *container
    command: [init, --secret, /secret/secret, --ca, /ca/ca.pem, --bootstrap, /data]
    healthcheck:
      disable: true
    volumes: ["secret:/secret", "ca:/ca", "n1:/data"]

  n1:
    <<: *node
    hostname: n1
    environment:
      <<: *environment
      CONSENS_HTTP_ADVERTISE: localhost:3001
      CONSENS_CLIENT_ADVERTISE: localhost:23001
    ports: ["127.0.0.1:3001:3000", "127.0.0.1:23001:23000"]
    volumes: ["n1:/data", "secret:/secret:ro", "backups:/backups"]

  n2:
    <<: *node
    hostname: n2
    environment:
      <<: *environment
      CONSENS_HTTP_ADVERTISE: localhost:3002
      CONSENS_CLIENT_ADVERTISE: localhost:23002
    ports: ["127.0.0.1:3002:3000", "127.0.0.1:23002:23000"]
    volumes: ["n2:/data", "secret:/secret:ro", "backups:/backups"]

  n3:
    <<: *node
    hostname: n3
    environment:
      <<: *environment
      CONSENS_HTTP_ADVERTISE: localhost:3003
      CONSENS_CLIENT_ADVERTISE: localhost:23003
    ports: ["127.0.0.1:3003:3000", "127.0.0.1:23003:23000"]
    volumes: ["n3:/data", "secret:/secret:ro", "backups:/backups"]

volumes:
  n1:
  n2:
  n3:
  secret:
  ca:
  backups:
