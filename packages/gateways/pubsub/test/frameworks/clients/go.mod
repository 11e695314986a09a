module client

go 1.26.8

require cloud.google.com/go/pubsub/v2 v2.10.0
