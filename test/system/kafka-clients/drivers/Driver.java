// Runs Java client operations and console tools for remote.ts. The argument is the bootstrap address.

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.apache.kafka.streams.CloseOptions.GroupMembershipOperation.LEAVE_GROUP;

import com.fasterxml.jackson.core.json.JsonWriteFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.io.*;
import java.lang.reflect.InvocationTargetException;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import javax.security.auth.callback.Callback;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;
import org.apache.kafka.common.security.oauthbearer.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.internals.Exit;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;

public class Driver {
  record TestRecord(long offset, long timestamp, String key, String value, List<String[]> headers) {}

  /** The union of all operations' arguments. */
  record Args(
      String name, String topic, String group, String output, Map<String, String> config, List<TestRecord> records,
      long offset, int count, long timestamp, String[] argv, String input) {}

  record Request(String op, Args args) {}

  static final Map<String, Producer<byte[], byte[]>> producers = new HashMap<>();
  static final Map<String, Member> members = new HashMap<>();
  static String bootstrap;
  static KafkaStreams streams;
  static Workers workers;

  public static void main(String[] argv) throws IOException {
    bootstrap = argv[0];
    var json = JsonMapper.builder().enable(JsonWriteFeature.ESCAPE_NON_ASCII).build();
    var requests = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    var responses = System.out;
    for (String line; (line = requests.readLine()) != null; ) {
      var request = json.readValue(line, Request.class);
      var response = new HashMap<String, Object>();
      try {
        response.put("result", run(request.op(), request.args()));
      } catch (Throwable error) {
        error.printStackTrace();
        response.put("error", error.toString());
      }
      responses.println(json.writeValueAsString(response));
    }
    Runtime.getRuntime().halt(0);
  }

  static Object run(String op, Args args) throws Throwable {
    switch (op) {
      case "open_producer" -> producers.put(args.name(), producer(args.config()));
      case "send" -> send(args);
      case "close_producer" -> producers.remove(args.name()).close();
      case "init_transactions" -> producers.get(args.name()).initTransactions();
      case "begin" -> producers.get(args.name()).beginTransaction();
      case "send_offset" -> sendOffset(args);
      case "commit" -> producers.get(args.name()).commitTransaction();
      case "abort" -> producers.get(args.name()).abortTransaction();
      case "start_streams" -> streams = startWindowedCount(args);
      case "stop_streams" -> streams.close(org.apache.kafka.streams.CloseOptions.groupMembershipOperation(LEAVE_GROUP));
      case "start_workers" -> workers = new Workers(args);
      case "worker_events" -> { return workers.events(); }
      case "stop_workers" -> workers.close();
      case "join" -> members.put(args.name(), new Member(args));
      case "leave" -> members.get(args.name()).close();
      case "state" -> { return members.get(args.name()).state(); }
      case "read" -> { return read(args); }
      case "offset_for_time" -> { return offsetForTime(args); }
      case "reauthentications" -> { return reauthentications(args); }
      case "tool" -> { return runTool(args); }
      default -> throw new IllegalArgumentException("unknown operation " + op);
    }
    return null;
  }

  static void send(Args args) throws Exception {
    var acks = new ArrayList<Future<RecordMetadata>>();
    for (var record : args.records()) {
      var message = new ProducerRecord<>(args.topic(), 0, record.timestamp(), toBytes(record.key()), toBytes(record.value()));
      for (var header : record.headers()) message.headers().add(header[0], toBytes(header[1]));
      acks.add(producers.get(args.name()).send(message));
    }
    for (var ack : acks) ack.get();
  }

  static void sendOffset(Args args) {
    try (var consumer = consumer(Map.of("group.id", args.group()))) {
      var offsets = Map.of(new TopicPartition(args.topic(), 0), new OffsetAndMetadata(args.offset()));
      producers.get(args.name()).sendOffsetsToTransaction(offsets, consumer.groupMetadata());
    }
  }

  /** Counts records per key and minute. Each update goes to the output topic under "key@windowStart". */
  static KafkaStreams startWindowedCount(Args args) {
    var builder = new StreamsBuilder();
    builder.stream(args.topic(), Consumed.with(Serdes.String(), Serdes.String()))
        .groupByKey()
        .windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofMinutes(1), Duration.ofHours(1)))
        .count()
        .toStream((window, count) -> window.key() + "@" + window.window().start())
        .mapValues(count -> count.toString())
        .to(args.output(), Produced.with(Serdes.String(), Serdes.String()));
    var started = new KafkaStreams(builder.build(), new StreamsConfig(withBootstrap(args.config())));
    started.start();
    return started;
  }

  static List<TestRecord> read(Args args) throws TimeoutException {
    try (var consumer = consumer(Map.of())) {
      var partition = new TopicPartition(args.topic(), 0);
      consumer.assign(List.of(partition));
      consumer.seek(partition, args.offset());
      var records = new ArrayList<TestRecord>();
      for (var deadline = System.currentTimeMillis() + 90_000; records.size() < args.count(); ) {
        if (System.currentTimeMillis() > deadline) throw new TimeoutException("stalled at offset " + consumer.position(partition));
        for (var message : consumer.poll(Duration.ofSeconds(1))) {
          var headers = new ArrayList<String[]>();
          for (var header : message.headers()) headers.add(new String[] {header.key(), toText(header.value())});
          records.add(new TestRecord(message.offset(), message.timestamp(), toText(message.key()), toText(message.value()), headers));
        }
      }
      return records.subList(0, args.count());
    }
  }

  static long offsetForTime(Args args) {
    try (var consumer = consumer(Map.of())) {
      var partition = new TopicPartition(args.topic(), 0);
      return consumer.offsetsForTimes(Map.of(partition, args.timestamp())).get(partition).offset();
    }
  }

  static Object reauthentications(Args args) {
    var metrics = producers.get(args.name()).metrics().values().stream();
    return metrics.filter(metric -> metric.metricName().name().equals("successful-reauthentication-total")).findAny().get().metricValue();
  }

  /** Logs in with the JWT in the file that the JAAS option tokenFile names, and reads it again every two seconds. */
  public static class TokenFile implements AuthenticateCallbackHandler {
    record Token(String value, Set<String> scope, long lifetimeMs, String principalName, Long startTimeMs) implements OAuthBearerToken {}

    Path path;

    public void configure(Map<String, ?> config, String mechanism, List<AppConfigurationEntry> jaas) {
      path = Path.of((String) jaas.get(0).getOptions().get("tokenFile"));
    }

    public void handle(Callback[] callbacks) throws IOException {
      var now = System.currentTimeMillis();
      for (var callback : callbacks) {
        if (callback instanceof OAuthBearerTokenCallback wanted) wanted.token(new Token(Files.readString(path), Set.of(), now + 2500, "test", now));
      }
    }

    public void close() {}
  }

  /** Polls on its own thread until it is closed. */
  static class Member {
    final List<String> values = new CopyOnWriteArrayList<>();
    final Future<Void> loop;
    volatile List<Integer> partitions = List.of();
    volatile boolean isClosing;

    Member(Args args) {
      loop = CompletableFuture.runAsync(() -> poll(args), task -> new Thread(task).start());
    }

    void poll(Args args) {
      try (var consumer = consumer(args.config())) {
        consumer.subscribe(List.of(args.topic()));
        while (!isClosing) {
          for (var message : consumer.poll(Duration.ofMillis(50))) values.add(toText(message.value()));
          partitions = consumer.assignment().stream().map(TopicPartition::partition).toList();
        }
      }
    }

    Map<String, Object> state() throws Exception {
      if (loop.isDone()) loop.get();
      return Map.of("partitions", partitions, "values", values);
    }

    void close() throws Exception {
      isClosing = true;
      loop.get();
    }
  }

  /** Share consumers, each on its own thread. The start of a job's value selects its acknowledgement. */
  static class Workers {
    /** A delivery, or with isAccepted an acknowledgement that the broker has confirmed. */
    record Event(int worker, String value, int deliveryCount, boolean isAccepted) {}

    static final long slowJobMs = 6000;
    final Queue<Event> events = new ConcurrentLinkedQueue<>();
    final List<Future<Void>> loops = new ArrayList<>();
    volatile boolean isClosing;

    Workers(Args args) {
      for (var index = 0; index < args.count(); index++) {
        var worker = index;
        loops.add(CompletableFuture.runAsync(() -> poll(worker, args), task -> new Thread(task).start()));
      }
    }

    void poll(int worker, Args args) {
      try (var consumer = new KafkaShareConsumer<>(withBootstrap(args.config()), new StringDeserializer(), new StringDeserializer())) {
        consumer.subscribe(List.of(args.topic()));
        // A renewed job is returned by the next poll, with the same delivery count.
        var startMs = new HashMap<Event, Long>();
        while (!isClosing) {
          var accepted = new ArrayList<Event>();
          for (var job : consumer.poll(Duration.ofMillis(100))) {
            var delivery = new Event(worker, job.value(), job.deliveryCount().get(), false);
            if (startMs.putIfAbsent(delivery, System.currentTimeMillis()) == null) events.add(delivery);
            var type = decide(delivery, System.currentTimeMillis() - startMs.get(delivery));
            consumer.acknowledge(job, type);
            if (type == AcknowledgeType.ACCEPT) accepted.add(new Event(worker, job.value(), delivery.deliveryCount(), true));
          }
          // Other acknowledgements travel with the next fetch.
          if (!accepted.isEmpty() && consumer.commitSync().values().stream().allMatch(Optional::isEmpty)) events.addAll(accepted);
        }
        // The client waits out this timeout if it had a session on a broker that has left its metadata.
        consumer.close(Duration.ofSeconds(3));
      }
    }

    static AcknowledgeType decide(Event job, long elapsedMs) {
      return switch (job.value().split("-")[0]) {
        case "flaky" -> job.deliveryCount() == 1 ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT;
        case "failing" -> AcknowledgeType.RELEASE;
        case "invalid" -> AcknowledgeType.REJECT;
        case "slow" -> elapsedMs < slowJobMs ? AcknowledgeType.RENEW : AcknowledgeType.ACCEPT;
        default -> AcknowledgeType.ACCEPT;
      };
    }

    Queue<Event> events() throws Exception {
      for (var loop : loops) if (loop.isDone()) loop.get();
      return events;
    }

    void close() throws Exception {
      isClosing = true;
      for (var loop : loops) loop.get();
    }
  }

  /** Calls a tool's main method as if it were a process, and returns its standard output. */
  static String runTool(Args args) throws Throwable {
    var output = new ByteArrayOutputStream();
    var exitCode = new CompletableFuture<Integer>();
    var shutdownHooks = new ArrayList<Runnable>();
    System.setIn(new ByteArrayInputStream(args.input().getBytes(UTF_8)));
    System.setOut(new PrintStream(output, true, UTF_8));
    var errors = new ByteArrayOutputStream();
    var log = System.err;
    System.setErr(new PrintStream(errors, true, UTF_8));
    Exit.setShutdownHookAdder((name, hook) -> shutdownHooks.add(hook));
    Exit.setExitProcedure((code, message) -> {
      exitCode.complete(code);
      throw new Error("exit " + code);
    });
    try {
      Class.forName(args.name()).getMethod("main", String[].class).invoke(null, (Object) args.argv());
    } catch (InvocationTargetException error) {
      if (!exitCode.isDone()) throw error.getCause();
    } finally {
      System.setErr(log);
      log.print(errors.toString(UTF_8));
    }
    shutdownHooks.forEach(Runnable::run);
    if (exitCode.getNow(0) != 0) throw new IOException("exit code " + exitCode.get() + ": " + output.toString(UTF_8) + errors.toString(UTF_8));
    return output.toString(UTF_8);
  }

  static Producer<byte[], byte[]> producer(Map<String, String> config) {
    return new KafkaProducer<>(withBootstrap(config), new ByteArraySerializer(), new ByteArraySerializer());
  }

  static Consumer<byte[], byte[]> consumer(Map<String, String> config) {
    return new KafkaConsumer<>(withBootstrap(config), new ByteArrayDeserializer(), new ByteArrayDeserializer());
  }

  static Map<String, Object> withBootstrap(Map<String, String> config) {
    var merged = new HashMap<String, Object>(config);
    merged.putIfAbsent("bootstrap.servers", bootstrap);
    if ("OAUTHBEARER".equals(config.get("sasl.mechanism"))) merged.put("sasl.login.callback.handler.class", TokenFile.class);
    return merged;
  }

  static byte[] toBytes(String text) {
    return text == null ? null : text.getBytes(ISO_8859_1);
  }

  static String toText(byte[] bytes) {
    return bytes == null ? null : new String(bytes, ISO_8859_1);
  }
}
