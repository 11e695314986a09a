module client

go 1.27

require cloud.google.com/go/pubsub/v2 v2.10.0
