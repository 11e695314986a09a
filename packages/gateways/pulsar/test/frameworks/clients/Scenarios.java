// Scenarios for Pulsar's Java client. Each prints what it has observed. The arguments are the nodes' addresses.
// The topics "partitioned" and "keyed" must exist with three partitions.

import java.lang.reflect.*;
import java.util.*;
import java.util.concurrent.*;
import org.apache.pulsar.client.api.*;
import org.apache.pulsar.client.api.schema.*;
import org.apache.pulsar.common.schema.*;

public class Scenarios {
  static PulsarClient first, second;
  static String firstUrl;

  public static void main(String[] addresses) throws Exception {
    firstUrl = "pulsar://" + addresses[0];
    first = PulsarClient.builder().serviceUrl(firstUrl).build();
    second = PulsarClient.builder().serviceUrl("pulsar://" + addresses[addresses.length - 1]).build();
    var pool = Executors.newFixedThreadPool(4);
    for (Method scenario : Scenarios.class.getMethods()) {
      if (scenario.getDeclaringClass() != Scenarios.class || scenario.getReturnType() != Object.class) continue;
      String name = scenario.getName();
      pool.execute(() -> System.out.println("scenario " + name + " " + observe(scenario, name)));
    }
    pool.shutdown();
    pool.awaitTermination(5, TimeUnit.MINUTES);
    System.exit(0);
  }

  static Object observe(Method scenario, String topic) {
    try {
      return scenario.invoke(null, topic);
    } catch (ReflectiveOperationException failure) {
      return "failed: " + String.valueOf(failure.getCause()).replace('\n', ' ');
    }
  }

  static ProducerBuilder<String> producer(String topic) {
    return first.newProducer(Schema.STRING).topic(topic);
  }

  static ConsumerBuilder<String> consumer(String topic, SubscriptionType type) {
    return second.newConsumer(Schema.STRING).topic(topic).subscriptionName("s").subscriptionType(type)
        .subscriptionInitialPosition(SubscriptionInitialPosition.Earliest)
        .isAckReceiptEnabled(true).acknowledgmentGroupTime(0, TimeUnit.SECONDS);
  }

  /** Sends them as one batch. */
  static List<MessageId> batch(ProducerBuilder<String> builder, String... values) throws Exception {
    try (var producer = builder.batchingMaxPublishDelay(1, TimeUnit.HOURS).create()) {
      var sends = Arrays.stream(values).map(producer::sendAsync).toList();
      producer.flush();
      return sends.stream().map(CompletableFuture::join).toList();
    }
  }

  static List<MessageId> singly(String topic, String... values) throws Exception {
    return batch(producer(topic).enableBatching(false), values);
  }

  static <T> Message<T> next(Consumer<T> consumer) throws Exception {
    return Objects.requireNonNull(consumer.receive(30, TimeUnit.SECONDS), "no message arrived");
  }

  /** Receives that many, and any others that follow soon. */
  static List<String> take(Consumer<String> consumer, int count) throws Exception {
    var values = new ArrayList<String>();
    while (values.size() < count) values.add(next(consumer).getValue());
    for (Message<String> more; (more = consumer.receive(200, TimeUnit.MILLISECONDS)) != null; ) values.add(more.getValue());
    return values;
  }

  static List<String> rest(Reader<String> reader) throws Exception {
    var values = new ArrayList<String>();
    while (reader.hasMessageAvailable()) values.add(reader.readNext(30, TimeUnit.SECONDS).getValue());
    return values;
  }

  static String errorOf(Callable<?> call) {
    try {
      call.call();
      return "none";
    } catch (Exception error) {
      return error.getClass().getSimpleName();
    }
  }

  public static Object fields(String topic) throws Exception {
    var consumer = consumer(topic, SubscriptionType.Exclusive).subscribe();
    var producer = producer(topic).producerName("p").create();
    var id = producer.newMessage().key("k").orderingKey(new byte[] {7}).eventTime(5).property("a", "ü")
        .property("varve.priority", "9").value("v").send();
    producer.newMessage().keyBytes(new byte[] {-1, 0}).value(null).send();
    Message<String> one = next(consumer), two = next(consumer);
    return Arrays.asList(one.getValue(), one.getKey(), one.getOrderingKey()[0], one.getEventTime(),
        one.getProperty("a").equals("ü"), one.getProperty("varve.priority"), one.getProperties().size(),
        one.getProducerName(), id.equals(one.getMessageId()), Arrays.toString(two.getKeyBytes()), two.getValue(),
        two.getSequenceId());
  }

  public static Object compression(String topic) throws Exception {
    var consumer = consumer(topic, SubscriptionType.Exclusive).subscribe();
    String filler = " ".repeat(10_000);
    for (var type : CompressionType.values()) {
      batch(producer(topic).compressionType(type), type + filler, "b" + filler);
      batch(producer(topic).compressionType(type).enableBatching(false), "c" + filler);
    }
    return take(consumer, 15).stream().map(value -> value.replace(filler, "")).toList();
  }

  public static Object chunking(String topic) throws Exception {
    var consumers = List.of(consumer(topic, SubscriptionType.Shared).subscribe(), consumer(topic, SubscriptionType.Shared).subscribe());
    String value = "0123456789a".repeat(1_100_000);
    batch(producer(topic).enableBatching(false).enableChunking(true), value);
    var message = (Message<?>) CompletableFuture.anyOf(consumers.get(0).receiveAsync(), consumers.get(1).receiveAsync()).get(60, TimeUnit.SECONDS);
    return value.equals(message.getValue());
  }

  public static Object compressedBeyondFrame(String topic) throws Exception {
    var consumer = consumer(topic, SubscriptionType.Exclusive).subscribe();
    String value = "0123456789a".repeat(600_000);
    batch(producer(topic).enableBatching(false).compressionType(CompressionType.LZ4), value, "after");
    return take(consumer, 2).equals(List.of(value, "after"));
  }

  public static Object deduplication(String topic) throws Exception {
    var consumer = consumer(topic, SubscriptionType.Exclusive).subscribe();
    batch(producer(topic).producerName("p"), "a", "b", "c");
    var producer = producer(topic).producerName("p").enableBatching(false).create();
    long last = producer.getLastSequenceId();
    producer.newMessage().sequenceId(1).value("duplicate").send();
    producer.newMessage().sequenceId(Long.MAX_VALUE - 2).value("d").send();
    producer.newMessage().sequenceId(Long.MAX_VALUE - 1).value("e").send();
    return List.of(last, take(consumer, 5), errorOf(() -> producer(topic).producerName("p").create()));
  }

  public static Object exclusive(String topic) throws Exception {
    var consumer = consumer(topic, SubscriptionType.Exclusive).subscribe();
    String busy = errorOf(() -> first.newConsumer(Schema.STRING).topic(topic).subscriptionName("s").subscribe());
    String otherType = errorOf(() -> consumer(topic, SubscriptionType.Shared).subscribe());
    singly(topic, "a", "b", "c", "d", "e");
    next(consumer);
    consumer.acknowledgeCumulative(next(consumer));
    next(consumer);
    consumer.acknowledge(next(consumer));
    consumer.close();
    consumer = consumer(topic, SubscriptionType.Exclusive).subscribe();
    var remaining = take(consumer, 2);
    consumer.redeliverUnacknowledgedMessages();
    return List.of(busy, otherType, remaining, take(consumer, 2));
  }

  public static Object failover(String topic) throws Exception {
    var events = new LinkedBlockingQueue<String>();
    var active = consumer(topic, SubscriptionType.Failover).consumerName("a").subscribe();
    var standby = consumer(topic, SubscriptionType.Failover).consumerName("b").priorityLevel(1).consumerEventListener(new ConsumerEventListener() {
      public void becameActive(Consumer<?> consumer, int partition) { events.add("active"); }
      public void becameInactive(Consumer<?> consumer, int partition) { events.add("inactive"); }
    }).subscribe();
    singly(topic, "a", "b", "c");
    active.acknowledge(next(active));
    var before = take(standby, 0);
    active.close();
    // Pulsar repeats a state.
    var states = new LinkedHashSet<String>();
    while (states.size() < 2) states.add(Objects.requireNonNull(events.poll(30, TimeUnit.SECONDS), "no event arrived"));
    return List.of(before, take(standby, 2), states);
  }

  public static Object keyShared(String ignored) throws Exception {
    var owners = new ConcurrentHashMap<String, Set<String>>();
    var values = new ConcurrentHashMap<String, List<String>>();
    var done = new CountDownLatch(300);
    for (String name : List.of("a", "b")) {
      consumer("keyed", SubscriptionType.Key_Shared).messageListener((consumer, message) -> {
        owners.computeIfAbsent(message.getKey(), key -> ConcurrentHashMap.newKeySet()).add(name);
        values.computeIfAbsent(message.getKey(), key -> new Vector<>()).add(message.getValue());
        consumer.acknowledgeAsync(message);
        done.countDown();
      }).subscribe();
    }
    var producer = producer("keyed").batcherBuilder(BatcherBuilder.KEY_BASED).create();
    for (int at = 0; at < 300; at++) producer.newMessage().key("key" + at % 60).value("" + at / 60).sendAsync();
    done.await(60, TimeUnit.SECONDS);
    return List.of(new HashSet<>(values.values()), new TreeSet<>(owners.values().stream().map(Object::toString).toList()));
  }

  public static Object stickyRanges(String topic) throws Exception {
    Callable<Consumer<String>> low = () -> consumer(topic, SubscriptionType.Key_Shared)
        .keySharedPolicy(KeySharedPolicy.stickyHashRange().ranges(Range.of(0, 32_767))).subscribe();
    var lower = low.call();
    var upper = consumer(topic, SubscriptionType.Key_Shared)
        .keySharedPolicy(KeySharedPolicy.stickyHashRange().ranges(Range.of(32_768, 65_535))).subscribe();
    var producer = producer(topic).create();
    for (String key : "a bb ccc dddd eeeee ffffff ggggggg hhhhhhhh".split(" ")) producer.newMessage().key(key).value(key).send();
    return List.of(take(lower, 4), take(upper, 4), errorOf(low));
  }

  public static Object deadLetters(String topic) throws Exception {
    var consumer = consumer(topic, SubscriptionType.Shared).negativeAckRedeliveryDelay(10, TimeUnit.MILLISECONDS)
        .deadLetterPolicy(DeadLetterPolicy.builder().maxRedeliverCount(2).initialSubscriptionName("s").build()).subscribe();
    singly(topic, "poison");
    var counts = new ArrayList<Integer>();
    while (counts.size() < 3) {
      var message = next(consumer);
      counts.add(message.getRedeliveryCount());
      consumer.negativeAcknowledge(message);
    }
    return List.of(counts, take(consumer(topic + "-s-DLQ", SubscriptionType.Shared).subscribe(), 1), take(consumer, 0));
  }

  public static Object retryTopic(String topic) throws Exception {
    var consumer = consumer(topic, SubscriptionType.Shared).enableRetry(true).subscribe();
    singly(topic, "a");
    consumer.reconsumeLater(next(consumer), 100, TimeUnit.MILLISECONDS);
    var again = next(consumer);
    return List.of(again.getValue(), again.getProperty("RECONSUMETIMES"));
  }

  public static Object ackTimeout(String topic) throws Exception {
    var consumer = consumer(topic, SubscriptionType.Shared).ackTimeout(1, TimeUnit.SECONDS).subscribe();
    singly(topic, "a");
    return List.of(next(consumer).getRedeliveryCount(), next(consumer).getRedeliveryCount());
  }

  public static Object nackInBatch(String topic) throws Exception {
    var consumer = consumer(topic, SubscriptionType.Shared).negativeAckRedeliveryDelay(10, TimeUnit.MILLISECONDS).subscribe();
    var ids = batch(producer(topic), "a", "b");
    Message<String> one = next(consumer), two = next(consumer);
    consumer.negativeAcknowledge(one);
    return List.of(take(consumer, 1), ids.get(1).equals(two.getMessageId()));
  }

  public static Object ackInBatch(String topic) throws Exception {
    var consumer = consumer(topic, SubscriptionType.Shared).negativeAckRedeliveryDelay(10, TimeUnit.MILLISECONDS).subscribe();
    batch(producer(topic), "a", "b", "c");
    batch(producer(topic), "d", "e");
    var messages = List.of(next(consumer), next(consumer), next(consumer), next(consumer), next(consumer));
    for (int at : List.of(0, 2, 3, 4)) consumer.acknowledge(messages.get(at));
    consumer.negativeAcknowledge(messages.get(1));
    var again = take(consumer, 1);
    consumer.close();
    return List.of(again, take(consumer(topic, SubscriptionType.Shared).subscribe(), 1));
  }

  public static Object delay(String topic) throws Exception {
    var shared = consumer(topic, SubscriptionType.Shared).subscribe();
    var exclusive = consumer(topic, SubscriptionType.Exclusive).subscriptionName("e").subscribe();
    var producer = producer(topic).enableBatching(false).create();
    producer.newMessage().value("never").deliverAfter(1, TimeUnit.HOURS).send();
    long dueMs = System.currentTimeMillis() + 2_500;
    producer.newMessage().value("later").deliverAt(dueMs).send();
    producer.send("now");
    var values = new TreeSet<>(take(shared, 2));
    return List.of(values, System.currentTimeMillis() > dueMs - 1_000, take(exclusive, 3));
  }

  public static Object readers(String topic) throws Exception {
    var builder = second.newReader(Schema.STRING).topic(topic);
    boolean whenEmpty = builder.clone().startMessageId(MessageId.earliest).create().hasMessageAvailable();
    var ids = new ArrayList<>(singly(topic, "a", "b"));
    ids.addAll(batch(producer(topic), "c", "d", "e"));
    var all = builder.clone().startMessageId(MessageId.earliest).create();
    boolean areIdsEqual = true;
    for (var id : ids) areIdsEqual &= id.equals(all.readNext(30, TimeUnit.SECONDS).getMessageId());
    var observed = new ArrayList<Object>(List.of(whenEmpty, areIdsEqual, all.hasMessageAvailable()));
    for (var id : List.of(ids.get(0), ids.get(3), MessageId.latest)) observed.add(rest(builder.clone().startMessageId(id).create()));
    observed.add(rest(builder.clone().startMessageId(ids.get(3)).startMessageIdInclusive().create()));
    observed.add(rest(builder.clone().startMessageId(MessageId.latest).startMessageIdInclusive().create()));
    all.seek(ids.get(2));
    observed.add(rest(all));
    return observed;
  }

  public static Object seek(String topic) throws Exception {
    var consumer = consumer(topic, SubscriptionType.Exclusive).startMessageIdInclusive().subscribe();
    var ids = singly(topic, "a", "b");
    Thread.sleep(5);
    long timeMs = System.currentTimeMillis();
    var batched = batch(producer(topic), "c", "d");
    for (int at = 0; at < 4; at++) consumer.acknowledge(next(consumer));
    var observed = new ArrayList<Object>();
    consumer.seek(ids.get(1));
    observed.add(take(consumer, 3));
    consumer.seek(batched.get(1));
    observed.add(take(consumer, 1));
    consumer.seek(timeMs);
    observed.add(take(consumer, 2));
    consumer.seek(MessageId.earliest);
    observed.add(take(consumer, 4));
    var reader = second.newReader(Schema.STRING).topic(topic).startMessageId(MessageId.earliest).create();
    reader.seek(timeMs);
    observed.add(rest(reader));
    return observed;
  }

  public static Object tableView(String topic) throws Exception {
    var producer = producer(topic).create();
    for (String pair : List.of("a1", "b2", "a3")) producer.newMessage().key(pair.substring(0, 1)).value(pair.substring(1)).send();
    producer.newMessage().key("b").value(null).send();
    return second.newTableView(Schema.STRING).topic("persistent://public/default/" + topic).create().entrySet();
  }

  public static Object partitioned(String topic) throws Exception {
    var consumer = consumer(topic, SubscriptionType.Failover).subscribe();
    singly(topic, "a", "b", "c");
    var names = new TreeSet<String>();
    while (names.size() < 3) names.add(next(consumer).getTopicName().replaceAll(".*/", ""));
    consumer.unsubscribe();
    consumer = consumer(topic, SubscriptionType.Shared).subscriptionInitialPosition(SubscriptionInitialPosition.Latest).subscribe();
    singly(topic, "d");
    return List.of(names, take(consumer, 1));
  }

  public static Object pattern(String topic) throws Exception {
    singly("pattern-1", "a");
    singly("other-pattern", "x");
    var consumer = second.newConsumer(Schema.STRING).topicsPattern("persistent://public/default/pattern-.*")
        .subscriptionName("s").subscriptionInitialPosition(SubscriptionInitialPosition.Earliest)
        .patternAutoDiscoveryPeriod(1, TimeUnit.SECONDS).subscribe();
    var before = take(consumer, 1);
    singly("pattern-2", "b");
    return List.of(before, take(consumer, 1));
  }

  public static Object unsubscribe(String topic) throws Exception {
    var one = consumer(topic, SubscriptionType.Shared).subscribe();
    var two = consumer(topic, SubscriptionType.Shared).subscribe();
    singly(topic, "old");
    String busy = errorOf(() -> { one.unsubscribe(); return null; });
    two.close();
    one.unsubscribe();
    var again = consumer(topic, SubscriptionType.Shared).subscriptionInitialPosition(SubscriptionInitialPosition.Latest).subscribe();
    singly(topic, "new");
    return List.of(busy, take(again, 1));
  }

  static GenericSchema<GenericRecord> avro(String fields) {
    String text = "{'type':'record','name':'Order','fields':[" + fields + "]}";
    return Schema.generic(SchemaInfo.builder().name("o").type(SchemaType.AVRO).schema(text.replace('\'', '"').getBytes()).properties(Map.of()).build());
  }

  public static Object schemas(String topic) throws Exception {
    String id = "{'name':'id','type':'int'}";
    var old = avro(id);
    var current = avro(id + ",{'name':'note','type':'string','default':''}");
    var incompatible = avro("{'name':'id','type':'string'}");
    first.newProducer(old).topic(topic).create().send(old.newRecordBuilder().set("id", 1).build());
    first.newProducer(current).topic(topic).create().send(current.newRecordBuilder().set("id", 2).set("note", "n").build());
    var reader = second.newReader(Schema.AUTO_CONSUME()).topic(topic).startMessageId(MessageId.earliest).create();
    var observed = new ArrayList<Object>();
    for (int at = 0; at < 2; at++) {
      var message = reader.readNext(30, TimeUnit.SECONDS);
      observed.add(message.getSchemaVersion()[7] + ":" + message.getValue().getField("id") + ":" + message.getValue().getFields().size());
    }
    observed.add(errorOf(() -> first.newProducer(incompatible).topic(topic).create()));
    observed.add(errorOf(() -> producer(topic).create()));
    observed.add(errorOf(() -> second.newConsumer(incompatible).topic(topic).subscriptionName("s").subscribe()));
    return observed;
  }

  public static Object accessModes(String topic) throws Exception {
    var owner = producer(topic).accessMode(ProducerAccessMode.Exclusive).create();
    var rival = errorOf(() -> producer(topic).accessMode(ProducerAccessMode.Exclusive).create());
    var waiter = producer(topic).accessMode(ProducerAccessMode.WaitForExclusive).createAsync();
    Thread.sleep(500);
    var hasWaited = !waiter.isDone();
    owner.close();
    var successor = waiter.get();
    producer(topic).accessMode(ProducerAccessMode.ExclusiveWithFencing).create();
    return List.of(rival, hasWaited, errorOf(() -> successor.send("stale")));
  }

  public static Object unsupported(String topic) {
    return List.of(
        errorOf(() -> producer("non-persistent://public/default/" + topic).create()),
        !errorOf(() -> PulsarClient.builder().serviceUrl(firstUrl).enableTransaction(true).build()).equals("none"));
  }
}
