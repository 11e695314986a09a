// The process behind java.ts: runs jobs with Kafka's Java client, as node-worker.ts does for Node.
// One JVM runs all jobs, so that the client stays compiled. See client.ts for the protocol.

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.Scanner;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.LongStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class Worker implements AutoCloseable {
  private final Map<String, String> job;
  private final String topic;
  private final byte[] value;
  private KafkaProducer<byte[], byte[]> producer;
  private KafkaConsumer<byte[], byte[]> consumer;
  private DefaultClients defaults;
  private volatile LongStream.Builder latencies;
  private volatile Exception failure;

  /** Each input line is a job: its field names and values, separated by tabs. */
  public static void main(String[] ignored) {
    try (Scanner lines = new Scanner(System.in)) {
      while (lines.hasNextLine()) {
        String[] words = lines.nextLine().split("\t");
        Map<String, String> job = new HashMap<>();
        for (int at = 0; at < words.length; at += 2) job.put(words[at], words[at + 1]);
        String result;
        try (Worker worker = new Worker(job)) {
          result = worker.run();
        }
        System.out.println(result);
      }
    } catch (Exception error) {
      error.printStackTrace();
      System.exit(1);
    }
  }

  private Worker(Map<String, String> job) {
    this.job = job;
    topic = job.get("topic");
    value = new byte[(int) number("valueBytes")];
    new Random().nextBytes(value);
  }

  private String run() throws Exception {
    String kind = job.get("kind");
    if (job.containsKey("producers")) defaults = new DefaultClients(kind);
    else if (!kind.equals("consume")) openProducer(kind.equals("produce"));
    if (kind.equals("consume") || kind.equals("e2e")) openConsumer();
    long recordsMax = (long) number("recordsMax");
    if (kind.equals("consume")) recordsMax -= receive();
    else load(kind, number("leadInSeconds"), recordsMax);

    System.out.println("started");
    long start = System.nanoTime();
    long records = load(kind, number("seconds"), recordsMax);
    String result = format("{\"records\":%d,\"seconds\":%f", records, (System.nanoTime() - start) / 1e9);
    long[] sorted = latencies.build().toArray();
    if (sorted.length == 0) return result + "}";
    Arrays.sort(sorted);
    return result + format(",\"p50Ms\":%f,\"p99Ms\":%f}", percentileMs(sorted, 0.5), percentileMs(sorted, 0.99));
  }

  /** Returns the number of records, once all of them have completed. */
  private long load(String kind, double seconds, long recordsMax) throws Exception {
    latencies = LongStream.builder();
    int partitions = (int) number("partitions");
    long interval = (long) (1e9 / number("pacedPerSecond"));
    long start = System.nanoTime();
    long end = start + (long) (seconds * 1e9);
    if (defaults != null) return defaults.load(kind, start, end, interval, recordsMax);
    long records = 0;
    Callback onAck = (metadata, error) -> fail(error);
    for (long now = start; now < end && records < recordsMax; now = System.nanoTime()) {
      switch (kind) {
        case "produce" -> {
          producer.send(new ProducerRecord<>(topic, value), onAck);
          records++;
        }
        case "consume" -> records += receive();
        case "ack", "e2e" -> {
          var ack = producer.send(new ProducerRecord<>(topic, 0, null, value));
          if (consumer != null) receive();
          ack.get();
          latencies.add(System.nanoTime() - now);
          records++;
        }
        case "paced" -> {
          long due = start + records * interval;
          // Sleeps as coarsely as Node's timers, so that both clients send the same bursts.
          if (due > now) LockSupport.parkNanos(1_000_000);
          else sendTimed((int) (records++ % partitions), due);
        }
        default -> throw new IllegalArgumentException("unknown kind of job: " + kind);
      }
    }
    if (producer != null) producer.flush();
    if (failure != null) throw failure;
    return records;
  }

  private void sendTimed(int partition, long due) {
    producer.send(new ProducerRecord<>(topic, partition, null, value), (metadata, error) -> {
      latencies.add(System.nanoTime() - due);
      fail(error);
    });
  }

  /** Polls until records arrive, and returns their number. Skips the short probe records. */
  private int receive() {
    int count = 0;
    while (count == 0) {
      for (var record : consumer.poll(Duration.ofSeconds(1))) if (record.value().length == value.length) count++;
    }
    return count;
  }

  private void openProducer(boolean isBulk) {
    Map<String, Object> config = Map.of(
        "acks", "all",
        "linger.ms", isBulk ? job.get("lingerMs") : "0",
        "batch.size", isBulk ? job.get("batchBytes") : "16384",
        "send.buffer.bytes", "-1");
    producer = new KafkaProducer<>(withConnection(config), new ByteArraySerializer(), new ByteArraySerializer());
  }

  private void openConsumer() {
    Map<String, Object> config = Map.of(
        "auto.offset.reset", "earliest",
        "fetch.max.wait.ms", job.get("maxWaitMs"),
        "max.poll.records", "5000",
        "receive.buffer.bytes", "-1");
    consumer = new KafkaConsumer<>(withConnection(config), new ByteArrayDeserializer(), new ByteArrayDeserializer());
    List<TopicPartition> all = consumer.partitionsFor(topic).stream().map(one -> new TopicPartition(topic, one.partition())).toList();
    consumer.assign(all);
  }

  private Map<String, Object> withConnection(Map<String, Object> config) {
    Map<String, Object> all = new HashMap<>(config);
    all.put("bootstrap.servers", job.get("bootstrap"));
    if (job.containsKey("caFile")) all.putAll(Map.of(
        "security.protocol", "SSL",
        "ssl.cipher.suites", job.get("cipherSuite"),
        "ssl.truststore.type", "PEM",
        "ssl.truststore.location", job.get("caFile")));
    return all;
  }

  @Override
  public void close() throws InterruptedException {
    if (defaults != null) defaults.close();
    if (producer != null) producer.close();
    if (consumer != null) consumer.close();
  }

  private void fail(Exception error) {
    if (error != null) failure = error;
  }

  private double number(String field) {
    return Double.parseDouble(job.get(field));
  }

  private static double percentileMs(long[] sortedNanos, double share) {
    return sortedNanos[(int) Math.ceil(share * sortedNanos.length) - 1] / 1e6;
  }

  private static String format(String pattern, Object... values) {
    return String.format(Locale.ROOT, pattern, values);
  }

  /** Several clients with their default settings, as in default-loads.ts. */
  private class DefaultClients {
    private final List<KafkaProducer<byte[], byte[]>> producers = new ArrayList<>();
    private final List<Thread> readers = new ArrayList<>();
    private final byte[][] keys = new byte[(int) number("keys")][];
    private final AtomicLong undelivered = new AtomicLong();
    private volatile boolean isClosed;

    DefaultClients(String kind) {
      Arrays.setAll(keys, at -> ("key-" + at).getBytes());
      Map<String, Object> config = withConnection(kind.equals("ack") ? Map.of("linger.ms", "0") : Map.of());
      while (producers.size() < number("producers")) {
        var added = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer());
        producers.add(added);
        added.partitionsFor(topic);
      }
      while (readers.size() < number("readers")) readers.add(startThread(this::read));
    }

    long load(String kind, long start, long end, long interval, long recordsMax) throws Exception {
      long records = switch (kind) {
        case "produce" -> flood(end, recordsMax);
        case "ack" -> oneInFlightEach(end);
        default -> paced(start, end, interval);
      };
      for (var each : producers) each.flush();
      while (undelivered.get() > 0 && failure == null) Thread.sleep(1);
      if (failure != null) throw failure;
      return records;
    }

    private long flood(long end, long recordsMax) {
      Callback onAck = (metadata, error) -> fail(error);
      long sent = 0;
      while (System.nanoTime() < end && sent < recordsMax) producers.get(0).send(keyed(sent++, value), onAck);
      return sent;
    }

    private long oneInFlightEach(long end) throws InterruptedException {
      AtomicLong sent = new AtomicLong();
      List<Thread> threads = producers.stream().map(each -> startThread(() -> {
        for (long now = System.nanoTime(); now < end; now = System.nanoTime()) {
          each.send(keyed(sent.getAndIncrement(), value)).get();
          recordLatency(now);
        }
        return null;
      })).toList();
      for (Thread thread : threads) thread.join();
      return sent.get();
    }

    private long paced(long start, long end, long interval) {
      long sent = 0;
      for (long now = start; now < end; now = System.nanoTime()) {
        long due = start + sent * interval;
        if (due > now) {
          LockSupport.parkNanos(1_000_000);
          continue;
        }
        undelivered.addAndGet(readers.size());
        var record = keyed(sent, ByteBuffer.wrap(value.clone()).putLong(due).array());
        producers.get((int) (sent++ % producers.size())).send(record, (metadata, error) -> {
          if (readers.isEmpty()) recordLatency(due);
          fail(error);
        });
      }
      return sent;
    }

    private Void read() {
      Map<String, Object> config = withConnection(Map.of("auto.offset.reset", "earliest"));
      try (var reader = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
        reader.assign(reader.partitionsFor(topic).stream().map(one -> new TopicPartition(topic, one.partition())).toList());
        while (!isClosed) {
          for (var record : reader.poll(Duration.ofMillis(100))) {
            if (record.value().length != value.length) continue;
            recordLatency(ByteBuffer.wrap(record.value()).getLong());
            undelivered.decrementAndGet();
          }
        }
      }
      return null;
    }

    private ProducerRecord<byte[], byte[]> keyed(long at, byte[] bytes) {
      return new ProducerRecord<>(topic, keys[(int) (at % keys.length)], bytes);
    }

    private synchronized void recordLatency(long since) {
      latencies.add(System.nanoTime() - since);
    }

    private Thread startThread(Callable<Void> work) {
      Thread thread = new Thread(() -> {
        try {
          work.call();
        } catch (Exception error) {
          fail(error);
        }
      });
      thread.start();
      return thread;
    }

    void close() throws InterruptedException {
      isClosed = true;
      for (var each : producers) each.close();
      for (Thread reader : readers) reader.join();
    }
  }
}
