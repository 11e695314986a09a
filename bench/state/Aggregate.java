// Kafka Streams' side of the state rows: `load|count|window BOOTSTRAP ID RECORDS KEYS DIRECTORY`.
// It does what aggregate-process.ts does, with stores in memory and the default cache.

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.state.BuiltInDslStoreSuppliers;

public class Aggregate {
  static long records, seen, startNanos;

  static void tick() {
    if (++seen == records / 4) startNanos = System.nanoTime();
    if (seen == records) System.out.println((records - records / 4) * 1e9 / (System.nanoTime() - startNanos));
  }

  static void load(Map<String, Object> config, long keys) throws Exception {
    try (var admin = Admin.create(config)) {
      admin.createTopics(List.of(new NewTopic("in", 4, (short) 1), new NewTopic("out", 4, (short) 1))).all().get();
    }
    long startMs = System.currentTimeMillis() - records / 10;
    try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
      for (long at = 0; at < records; at++)
        producer.send(new ProducerRecord<>("in", null, startMs + at / 10, "customer-" + at * 7919 % keys, "" + at % 100));
    }
  }

  public static void main(String[] args) throws Exception {
    records = Long.parseLong(args[3]);
    if (args[0].equals("load")) {
      load(Map.of("bootstrap.servers", args[1], "batch.size", 65536, "linger.ms", 100), Long.parseLong(args[4]));
      return;
    }
    var builder = new StreamsBuilder();
    var grouped = builder.<String, String>stream("in").peek((key, value) -> tick()).groupByKey();
    if (args[0].equals("count")) {
      grouped.count().toStream().mapValues(count -> count.toString()).to("out");
    } else {
      grouped
          .windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofSeconds(60), Duration.ofSeconds(5)))
          .aggregate(() -> 0L, (key, value, sum) -> sum + Long.parseLong(value), Materialized.with(Serdes.String(), Serdes.Long()))
          .toStream()
          .map((key, sum) -> KeyValue.pair(key.key(), key.window().start() + " " + sum))
          .to("out");
    }
    var config = new Properties();
    config.put("application.id", args[2]);
    config.put("bootstrap.servers", args[1]);
    config.put("state.dir", args[5]);
    config.put("dsl.store.suppliers.class", BuiltInDslStoreSuppliers.InMemoryDslStoreSuppliers.class);
    config.put("processing.guarantee", "exactly_once_v2");
    config.put("default.key.serde", Serdes.StringSerde.class);
    config.put("default.value.serde", Serdes.StringSerde.class);
    new KafkaStreams(builder.build(), config).start();
  }
}
