// Runs Pulsar clients for the kill test. A request is a line "CALL CLIENT VERB ARGUMENT...", with tabs between its
// fields, and its response is "CALL ok RESULT..." or "CALL error CAUSE".

import java.io.*;
import java.util.*;
import java.util.concurrent.*;
import org.apache.pulsar.client.api.*;

public class Remote {
  static final Map<String, Remote> clients = new ConcurrentHashMap<>();

  final PulsarClient client;
  final String topic;
  final Map<String, Producer<String>> producers = new HashMap<>();
  final List<Message<String>> received = new ArrayList<>();
  Consumer<String> consumer;

  Remote(String address, String topic) throws Exception {
    this.topic = topic;
    // Fails at once for a dead node, which the client would retry until its timeout.
    new java.net.Socket(address.split(":")[0], Integer.parseInt(address.split(":")[1])).close();
    client = PulsarClient.builder().serviceUrl("pulsar://" + address).ioThreads(1).listenerThreads(1)
        .operationTimeout(5, TimeUnit.SECONDS).maxBackoffInterval(1, TimeUnit.SECONDS).build();
  }

  public static void main(String[] arguments) throws Exception {
    var pool = Executors.newCachedThreadPool();
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      var fields = List.of(line.split("\t"));
      pool.execute(() -> System.out.println(fields.get(0) + "\t" + respond(fields)));
    }
    System.exit(0);
  }

  static String respond(List<String> fields) {
    var arguments = fields.subList(3, fields.size());
    var results = new ArrayList<>(List.of("ok"));
    try {
      var remote = clients.get(fields.get(1));
      switch (fields.get(2)) {
        case "open" -> clients.put(fields.get(1), new Remote(arguments.get(0), arguments.get(1)));
        case "send" -> remote.send(arguments.get(0), arguments.subList(1, arguments.size()));
        case "receive" -> results.addAll(remote.receive());
        case "ack" -> results.addAll(remote.ack());
        default -> clients.remove(fields.get(1)).client.shutdown();
      }
      return String.join("\t", results);
    } catch (Exception error) {
      return "error\t" + error.toString().replaceAll("\\s+", " ");
    }
  }

  /** Each key has a producer of that name. A body ends in its sequence id. */
  void send(String key, List<String> bodies) throws Exception {
    if (!producers.containsKey(key))
      producers.put(key, client.newProducer(Schema.STRING).topic(topic).producerName(key).sendTimeout(0, TimeUnit.SECONDS).create());
    var sends = bodies.stream().map(body ->
        producers.get(key).newMessage().key(key).sequenceId(Long.parseLong(body.split(" ")[1])).value(body).sendAsync());
    CompletableFuture.allOf(sends.toArray(CompletableFuture[]::new)).get(20, TimeUnit.SECONDS);
  }

  List<String> receive() throws Exception {
    if (consumer == null) {
      consumer = client.newConsumer(Schema.STRING).topic(topic).subscriptionName("s").receiverQueueSize(100)
          .subscriptionType(SubscriptionType.Key_Shared).subscriptionInitialPosition(SubscriptionInitialPosition.Earliest)
          .isAckReceiptEnabled(true).acknowledgmentGroupTime(5, TimeUnit.MILLISECONDS).subscribe();
    }
    received.clear();
    for (Message<String> message; received.size() < 100; received.add(message))
      if ((message = consumer.receive(received.isEmpty() ? 1_000 : 1, TimeUnit.MILLISECONDS)) == null) break;
    // What it had prefetched may be with another consumer by now, as with any Pulsar broker.
    if (wasDisconnected()) throw new IOException("the consumer was disconnected");
    return received.stream().map(message -> message.getValue() + "@" + message.getMessageId()).toList();
  }

  List<String> ack() throws Exception {
    var acks = received.stream().map(consumer::acknowledgeAsync).toArray(CompletableFuture[]::new);
    CompletableFuture.allOf(acks).get(20, TimeUnit.SECONDS);
    return Collections.nCopies(received.size(), String.valueOf(!wasDisconnected()));
  }

  boolean wasDisconnected() {
    return consumer.getLastDisconnectedTimestamp() > 0 || !consumer.isConnected();
  }
}
