# The cluster of compose.yaml with TLS, logins and ACLs. From the repository root, with Compose 1.29
# or later:
#
#   docker compose -f deploy/compose.secure.yaml up --detach
#
# The first start creates a CA, the nodes' certificates and a password for the user admin. To connect:
#
#   docker compose -f deploy/compose.secure.yaml exec -T n1 cat /secrets/ca.crt > ca.crt
#   (umask 077; docker compose -f deploy/compose.secure.yaml exec -T n1 cat /secrets/admin.password > admin.password)
#   npm run -s varve -- topic create orders --tls-ca ca.crt --user admin --password-file admin.password
#
#                  from this machine               from containers in this network
#   SDK and CLI    127.0.0.1:7070, :7170, :7270    n1:7070, n2:7070, n3:7070
#   Kafka clients  127.0.0.1:9092, :9093, :9094    n1:9092, n2:9092, n3:9092
#   Console, HTTP  127.0.0.1:8080, :8081, :8082    n1:8080, n2:8080, n3:8080
#
# Kafka clients use SASL_SSL with SCRAM-SHA-256. If a port is taken on this machine, set VARVE_PORT_1
# to _3, VARVE_KAFKA_PORT_1 to _3 or VARVE_GATEWAY_PORT_1 to _3. `down` keeps the data and the secrets,
# `down --volumes` deletes them. The nodes' certificates last a year; this renews them without a restart:
#
#   docker compose -f deploy/compose.secure.yaml run --rm -e RENEW=true init
version: "3.8"

x-node: &node
  image: ${VARVE_IMAGE:-varve}
  depends_on:
    init: { condition: service_completed_successfully }
  restart: unless-stopped
  # Longer than shutdown.grace.ms, so a node can hand over leadership and finish its requests.
  stop_grace_period: 60s
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-settings: &settings # Shared by all nodes and unique per cluster: `varve cluster id` generates one.
  VARVE_CLUSTER_ID: ${VARVE_CLUSTER_ID:-Vw3nR8cYQm6tK1pZs5HxEg}
  VARVE_CONTROLLER_QUORUM_VOTERS: 1@n1:7071,2@n2:7071,3@n3:7071
  VARVE_CLUSTER_LISTENER: 0.0.0.0:7071
  # One listener for containers, one for the host. Advertised listeners use the same order.
  VARVE_LISTENER: 0.0.0.0:7070,0.0.0.0:7072
  VARVE_KAFKA_LISTENER: 0.0.0.0:9092,0.0.0.0:19092
  VARVE_AUTO_CREATE_TOPICS_ENABLE: ${VARVE_AUTO_CREATE_TOPICS_ENABLE:-true}
  VARVE_GATEWAY_LISTENER: 0.0.0.0:8080
  VARVE_HTTP_LISTENER: 0.0.0.0:9644
  VARVE_TLS_CERT_FILE: /secrets/node.crt
  VARVE_TLS_KEY_FILE: /secrets/node.key
  VARVE_TLS_CA_FILE: /secrets/ca.crt
  VARVE_TLS_CLIENT_CA_FILE: /secrets/ca.crt
  VARVE_ACCESS_CONTROL: enforce
  VARVE_SUPER_USERS: User:admin
  VARVE_SUPER_USER_PASSWORD_FILE: /secrets/admin.password

services:
  # Only this container mounts the CA's key. Each node mounts just its own secrets.
  init:
    image: ${VARVE_IMAGE:-varve}
    # The nodes run the same image.
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    # New volumes belong to root.
    user: "0:0"
    network_mode: none
    healthcheck: { disable: true }
    entrypoint:
      - sh
      - -ec
      - |
        [ -e /ca/complete ] && [ -z "$$RENEW" ] && exit
        umask 077
        [ -s /ca/ca.crt ] || varve cert init --dir /ca --force >/dev/null
        [ -s /ca/admin.password ] || node -p 'require("node:crypto").randomBytes(24).toString("base64url")' >/ca/admin.password
        for id in 1 2 3; do
          varve cert node $$id --host n$$id,localhost,127.0.0.1 --dir /ca --force >/dev/null
          cat /ca/node-$$id.key >/n$$id/node.key
          cat /ca/node-$$id.crt >/n$$id/node.crt
          cat /ca/ca.crt >/n$$id/ca.crt
          cat /ca/admin.password >/n$$id/admin.password
          chown -R 1000:1000 /n$$id
        done
        : >/ca/complete
        echo "issued the certificates of nodes 1 to 3"
    volumes: ["ca:/ca", "n1-secrets:/n1", "n2-secrets:/n2", "n3-secrets:/n3"]

  n1:
    <<: *node
    environment:
      <<: *settings
      VARVE_NODE_ID: 1
      VARVE_ADVERTISED_CLUSTER_LISTENER: n1:7071
      VARVE_ADVERTISED_LISTENER: n1:7070,127.0.0.1:${VARVE_PORT_1:-7070}
      VARVE_ADVERTISED_KAFKA_LISTENER: n1:9092,127.0.0.1:${VARVE_KAFKA_PORT_1:-9092}
    ports:
      - "127.0.0.1:${VARVE_PORT_1:-7070}:7072"
      - "127.0.0.1:${VARVE_KAFKA_PORT_1:-9092}:19092"
      - "127.0.0.1:${VARVE_GATEWAY_PORT_1:-8080}:8080"
    volumes: ["n1-data:/data", "n1-secrets:/secrets:ro"]

  n2:
    <<: *node
    environment:
      <<: *settings
      VARVE_NODE_ID: 2
      VARVE_ADVERTISED_CLUSTER_LISTENER: n2:7071
      VARVE_ADVERTISED_LISTENER: n2:7070,127.0.0.1:${VARVE_PORT_2:-7170}
      VARVE_ADVERTISED_KAFKA_LISTENER: n2:9092,127.0.0.1:${VARVE_KAFKA_PORT_2:-9093}
    ports:
      - "127.0.0.1:${VARVE_PORT_2:-7170}:7072"
      - "127.0.0.1:${VARVE_KAFKA_PORT_2:-9093}:19092"
      - "127.0.0.1:${VARVE_GATEWAY_PORT_2:-8081}:8080"
    volumes: ["n2-data:/data", "n2-secrets:/secrets:ro"]

  n3:
    <<: *node
    environment:
      <<: *settings
      VARVE_NODE_ID: 3
      VARVE_ADVERTISED_CLUSTER_LISTENER: n3:7071
      VARVE_ADVERTISED_LISTENER: n3:7070,127.0.0.1:${VARVE_PORT_3:-7270}
      VARVE_ADVERTISED_KAFKA_LISTENER: n3:9092,127.0.0.1:${VARVE_KAFKA_PORT_3:-9094}
    ports:
      - "127.0.0.1:${VARVE_PORT_3:-7270}:7072"
      - "127.0.0.1:${VARVE_KAFKA_PORT_3:-9094}:19092"
      - "127.0.0.1:${VARVE_GATEWAY_PORT_3:-8082}:8080"
    volumes: ["n3-data:/data", "n3-secrets:/secrets:ro"]

volumes:
  ca:
  n1-secrets:
  n2-secrets:
  n3-secrets:
  n1-data:
  n2-data:
  n3-data:
