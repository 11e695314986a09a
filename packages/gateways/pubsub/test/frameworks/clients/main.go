// Google's Go client, configured only by PUBSUB_EMULATOR_HOST. Prints what it observed as JSON.
package main

import (
	"context"
	"encoding/json"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"cloud.google.com/go/pubsub/v2"
	"cloud.google.com/go/pubsub/v2/apiv1/pubsubpb"
)

const count = 200

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	client := must(pubsub.NewClient(ctx, "go"))
	topic := must(client.TopicAdminClient.CreateTopic(ctx, &pubsubpb.Topic{Name: "projects/go/topics/go-orders"}))
	subscription := must(client.SubscriptionAdminClient.CreateSubscription(ctx, &pubsubpb.Subscription{
		Name:                      "projects/go/subscriptions/billing",
		Topic:                     topic.Name,
		EnableMessageOrdering:     true,
		EnableExactlyOnceDelivery: true,
	}))

	publisher := client.Publisher(topic.Name)
	publisher.EnableMessageOrdering = true
	var last *pubsub.PublishResult
	for number := range count {
		last = publisher.Publish(ctx, &pubsub.Message{Data: []byte(strconv.Itoa(number)), OrderingKey: "k"})
	}
	must(last.Get(ctx))

	var inOrder atomic.Int64
	results := make(chan *pubsub.AckResult, count)
	receiving, stop := context.WithCancel(ctx)
	defer stop()
	go client.Subscriber(subscription.Name).Receive(receiving, func(_ context.Context, message *pubsub.Message) {
		number := int64(must(strconv.Atoi(string(message.Data))))
		inOrder.CompareAndSwap(number, number+1)
		results <- message.AckWithResult()
	})
	confirmed := 0
	for range count {
		select {
		case result := <-results:
			if must(result.Get(ctx)) == pubsub.AcknowledgeStatusSuccess {
				confirmed++
			}
		case <-ctx.Done():
			panic(ctx.Err())
		}
	}
	json.NewEncoder(os.Stdout).Encode(map[string]any{"inOrder": inOrder.Load(), "confirmed": confirmed})
}
