// Scenarios for Pulsar's Go client. Each prints what it has observed. The argument is a node's address.
// Any further one adds the concurrent sends.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/apache/pulsar-client-go/pulsar"
)

func must[Value any](value Value, err error) Value {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	client := must(pulsar.NewClient(pulsar.ClientOptions{URL: "pulsar://" + os.Args[1]}))
	defer client.Close()
	consumer := must(client.Subscribe(pulsar.ConsumerOptions{
		Topic: "go", SubscriptionName: "s", Type: pulsar.Shared, AckWithResponse: true,
		NackRedeliveryDelay: 100 * time.Millisecond,
	}))

	filler := strings.Repeat(" ", 10_000)
	var values []string
	for _, codec := range []pulsar.CompressionType{pulsar.NoCompression, pulsar.LZ4, pulsar.ZLib, pulsar.ZSTD} {
		producer := must(client.CreateProducer(pulsar.ProducerOptions{
			Topic: "go", CompressionType: codec, BatchingMaxPublishDelay: time.Hour,
		}))
		for _, value := range []string{"a", "b"} {
			message := pulsar.ProducerMessage{Payload: []byte(value + filler), Key: "k", Properties: map[string]string{"p": "q"}}
			producer.SendAsync(ctx, &message, func(_ pulsar.MessageID, _ *pulsar.ProducerMessage, err error) { check(err) })
		}
		check(producer.FlushWithCtx(ctx))
		for range 2 {
			message := must(consumer.Receive(ctx))
			values = append(values, strings.TrimSpace(string(message.Payload()))+message.Key()+message.Properties()["p"])
			check(consumer.Ack(message))
		}
	}
	fmt.Println("scenario batches", values)

	producer := must(client.CreateProducer(pulsar.ProducerOptions{Topic: "go", DisableBatching: true}))
	id := must(producer.Send(ctx, &pulsar.ProducerMessage{Payload: []byte("last")}))
	consumer.Nack(must(consumer.Receive(ctx)))
	again := must(consumer.Receive(ctx))
	fmt.Println("scenario nack", again.RedeliveryCount(), again.ID().EntryID() == id.EntryID())

	reader := must(client.CreateReader(pulsar.ReaderOptions{Topic: "go", StartMessageID: pulsar.EarliestMessageID()}))
	count := 0
	for ; reader.HasNext(); count++ {
		must(reader.Next(ctx))
	}
	fmt.Println("scenario reader", count)
	if len(os.Args) > 2 {
		sendConcurrently(ctx, client)
	}
}

// These sends reach the broker out of the order of their sequence ids, and Pulsar's deduplication may drop some.
func sendConcurrently(ctx context.Context, client pulsar.Client) {
	producer := must(client.CreateProducer(pulsar.ProducerOptions{
		Topic: "go-concurrent", DisableBatching: true, MaxPendingMessages: 10,
	}))
	var senders sync.WaitGroup
	for range 50 {
		senders.Add(1)
		go func() {
			defer senders.Done()
			for range 10 {
				must(producer.Send(ctx, &pulsar.ProducerMessage{Payload: []byte("a")}))
			}
		}()
	}
	senders.Wait()
	reader := must(client.CreateReader(pulsar.ReaderOptions{Topic: "go-concurrent", StartMessageID: pulsar.EarliestMessageID()}))
	count := 0
	for ; reader.HasNext(); count++ {
		must(reader.Next(ctx))
	}
	fmt.Println("scenario concurrent", count)
}
