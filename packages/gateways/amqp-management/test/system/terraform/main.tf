terraform {
  required_providers {
    rabbitmq = { source = "cyrilgdn/rabbitmq" }
  }
}

variable "endpoint" {}
variable "username" {}
variable "password" {}
variable "ca_file" {}

provider "rabbitmq" {
  endpoint    = var.endpoint
  username    = var.username
  password    = var.password
  cacert_file = var.ca_file
}

resource "rabbitmq_vhost" "shop" {
  name = "shop"
}

resource "rabbitmq_user" "users" {
  for_each = toset(["owner", "reader"])
  name     = each.key
  password = "${each.key}-password"
}

resource "rabbitmq_permissions" "users" {
  for_each = { owner = ".*", reader = "" }
  user     = rabbitmq_user.users[each.key].name
  vhost    = rabbitmq_vhost.shop.name
  permissions {
    configure = each.value
    write     = each.value
    read      = ".*"
  }
}

resource "rabbitmq_exchange" "events" {
  name  = "events"
  vhost = rabbitmq_vhost.shop.name
  settings {
    type      = "topic"
    durable   = true
    arguments = { alternate-exchange = rabbitmq_exchange.unrouted.name }
  }
}

resource "rabbitmq_exchange" "unrouted" {
  name  = "unrouted"
  vhost = rabbitmq_vhost.shop.name
  settings {
    type = "headers"
  }
}

resource "rabbitmq_queue" "mail" {
  name  = "mail"
  vhost = rabbitmq_vhost.shop.name
  settings {
    durable = true
  }
}

resource "rabbitmq_queue" "orders" {
  name  = "orders"
  vhost = rabbitmq_vhost.shop.name
  settings {
    durable        = true
    arguments_json = jsonencode({ x-queue-type = "quorum", x-delivery-limit = 3, x-message-ttl = 60000 })
  }
}

resource "rabbitmq_binding" "orders" {
  vhost            = rabbitmq_vhost.shop.name
  source           = rabbitmq_exchange.events.name
  destination      = rabbitmq_queue.orders.name
  destination_type = "queue"
  routing_key      = "order.#"
}

resource "rabbitmq_binding" "mail" {
  vhost            = rabbitmq_vhost.shop.name
  source           = rabbitmq_exchange.unrouted.name
  destination      = rabbitmq_queue.mail.name
  destination_type = "queue"
  arguments        = { x-match = "any", kind = "mail" }
}

resource "rabbitmq_binding" "audit" {
  vhost            = rabbitmq_vhost.shop.name
  source           = rabbitmq_exchange.events.name
  destination      = rabbitmq_exchange.unrouted.name
  destination_type = "exchange"
  routing_key      = "audit/*"
}

resource "rabbitmq_policy" "bounded" {
  name  = "bounded"
  vhost = rabbitmq_vhost.shop.name
  policy {
    pattern    = "^(?!amq\\.).*"
    priority   = 1
    apply_to   = "queues"
    definition = { max-length = 1000, dead-letter-exchange = "unrouted" }
  }
}
