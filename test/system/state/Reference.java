// Runs each kind of window and join in Kafka Streams: `BOOTSTRAP STATE_DIRECTORY`. It ends with its
// standard input. The sizes are those of kafka-streams.test.ts.

import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.*;

public class Reference {
  static final Duration grace = Duration.ofMillis(1500);
  static final StreamsBuilder builder = new StreamsBuilder();
  static final Reducer<String> sum = (a, b) -> String.valueOf(Long.parseLong(a) + Long.parseLong(b));
  static final ValueJoiner<String, String, String> pair = (left, right) -> left + " " + right;

  static KStream<String, String> stream(String topic) {
    return builder.stream(topic);
  }

  static void write(KTable<Windowed<String>, String> table, String name) {
    table
        .toStream()
        .map((key, value) -> KeyValue.pair(key.key() + " " + key.window().start() + " " + key.window().end(), value))
        .to(name + ".kafka");
  }

  public static void main(String[] args) throws Exception {
    var windows = TimeWindows.ofSizeAndGrace(Duration.ofMillis(2000), grace);
    var sessions = SessionWindows.ofInactivityGapAndGrace(Duration.ofMillis(600), grace);
    var within = JoinWindows.ofTimeDifferenceAndGrace(Duration.ofMillis(1000), grace);
    write(stream("tumbling").groupByKey().windowedBy(windows).reduce(sum), "tumbling");
    write(stream("hopping").groupByKey().windowedBy(windows.advanceBy(Duration.ofMillis(750))).reduce(sum), "hopping");
    write(stream("session").groupByKey().windowedBy(sessions).reduce(sum), "session");
    stream("table.left").leftJoin(builder.<String, String>table("table.right"), pair).to("table.kafka");
    stream("inner.left").join(stream("inner.right"), pair, within).to("inner.kafka");
    stream("left.left").leftJoin(stream("left.right"), pair, within).to("left.kafka");
    stream("outer.left").outerJoin(stream("outer.right"), pair, within).to("outer.kafka");

    var config = new Properties();
    config.put("application.id", "reference");
    config.put("bootstrap.servers", args[0]);
    config.put("state.dir", args[1]);
    config.put("processing.guarantee", "exactly_once_v2");
    config.put("transaction.timeout.ms", 120_000);
    config.put("default.key.serde", Serdes.StringSerde.class);
    config.put("default.value.serde", Serdes.StringSerde.class);
    // Otherwise unmatched records wait for the wall clock too.
    config.put("__emit.interval.ms.kstreams.outer.join.spurious.results.fix__", 0);
    try (var streams = new KafkaStreams(builder.build(), config)) {
      streams.start();
      System.in.readAllBytes();
    }
  }
}
