// The Java side of the transaction and queue rows. Reads "METHOD TOPIC COUNT" lines and prints one figure for each.

import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

public class Delivery {
  static final int WORKERS = 16;
  static final int PARTITIONS = 4;
  static final byte[] VALUE = new byte[1024];
  static String bootstrap;

  public static void main(String[] args) throws Exception {
    bootstrap = args[0];
    try (var admin = Admin.create(config()); var input = new Scanner(System.in)) {
      while (input.hasNext()) {
        String method = input.next(), topic = input.next();
        int count = input.nextInt();
        admin.createTopics(List.of(new NewTopic(topic, PARTITIONS, (short) 1))).all().get();
        double figure = method.equals("commit") ? commit(topic, count) : drain(admin, topic, count);
        admin.deleteTopics(List.of(topic)).all().get();
        System.out.println(figure);
      }
    }
  }

  static Map<String, Object> config(Object... pairs) {
    var config = new HashMap<String, Object>(Map.of("bootstrap.servers", bootstrap));
    for (int at = 0; at < pairs.length; at += 2) config.put((String) pairs[at], pairs[at + 1]);
    return config;
  }

  /** The median milliseconds of back-to-back transactions with one record each. */
  static double commit(String topic, int count) {
    var config = config("transactional.id", topic, "linger.ms", 0);
    try (var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
      producer.initTransactions();
      var times = new double[count];
      for (int at = 0; at < count; at++) {
        long start = System.nanoTime();
        producer.beginTransaction();
        producer.send(new ProducerRecord<>(topic, 0, null, VALUE));
        producer.commitTransaction();
        times[at] = (System.nanoTime() - start) / 1e6;
      }
      Arrays.sort(times);
      return times[count / 2];
    }
  }

  /** Jobs per second from the first delivery, which leaves out the seconds that members take to join. */
  static double drain(Admin admin, String topic, int count) throws Exception {
    var earliest = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
    admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, topic), List.of(earliest))).all().get();
    // With several requests in flight, Kafka can reject a new topic's first batch for good.
    var filler = config("batch.size", 524288, "max.in.flight.requests.per.connection", 1);
    try (var producer = new KafkaProducer<>(filler, new ByteArraySerializer(), new ByteArraySerializer())) {
      for (int at = 0; at < count; at++) producer.send(new ProducerRecord<>(topic, at % PARTITIONS, null, VALUE));
    }
    var left = new AtomicInteger(count);
    AtomicLong start = new AtomicLong(), end = new AtomicLong();
    // Otherwise a broker that delivers at once would be timed while the other consumers are still being built.
    var built = new CyclicBarrier(WORKERS);
    Callable<Void> worker = () -> {
      try (var consumer = new KafkaShareConsumer<>(config("group.id", topic), new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
        built.await();
        consumer.subscribe(List.of(topic));
        while (left.get() > 0) {
          int polled = consumer.poll(Duration.ofMillis(100)).count();
          if (polled == 0) continue;
          start.compareAndSet(0, System.nanoTime());
          if (left.addAndGet(-polled) <= 0) end.compareAndSet(0, System.nanoTime());
        }
      }
      return null;
    };
    var pool = Executors.newFixedThreadPool(WORKERS);
    for (var result : pool.invokeAll(Collections.nCopies(WORKERS, worker))) result.get();
    pool.shutdown();
    return count / ((end.get() - start.get()) / 1e9);
  }
}
