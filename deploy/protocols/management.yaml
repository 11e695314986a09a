# Adds RabbitMQ's management API to compose.yaml or compose.secure.yaml:
#
#   docker compose -f deploy/compose.yaml -f deploy/protocols/amqp.yaml -f deploy/protocols/management.yaml up --detach
#
# Clients connect to 127.0.0.1:15672, :15673 or :15674, and containers to port 15672 of n1, n2 or n3.
# If a port is taken on this machine, set VARVE_MANAGEMENT_PORT_1 to _3.
version: "3.8"

x-settings: &settings
  VARVE_MANAGEMENT_LISTENER: 0.0.0.0:15672

services:
  n1:
    environment: *settings
    ports: ["127.0.0.1:${VARVE_MANAGEMENT_PORT_1:-15672}:15672"]
  n2:
    environment: *settings
    ports: ["127.0.0.1:${VARVE_MANAGEMENT_PORT_2:-15673}:15672"]
  n3:
    environment: *settings
    ports: ["127.0.0.1:${VARVE_MANAGEMENT_PORT_3:-15674}:15672"]
