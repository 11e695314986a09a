// Uses RabbitMQ's Java client, and prints one line per finding. Arguments: the URLs of two nodes.

import com.rabbitmq.client.*;
import java.io.IOException;
import java.math.BigDecimal;
import java.util.*;
import java.util.concurrent.*;

public class JavaClient {
  static Connection connect(String url) throws Exception {
    var factory = new ConnectionFactory();
    factory.setUri(url);
    return factory.newConnection();
  }

  public static void main(String[] urls) throws Exception {
    try (var publisher = connect(urls[0]); var consumer = connect(urls[1])) {
      var out = publisher.createChannel();
      var in = consumer.createChannel();
      out.queueDeclare("java", true, false, false, Map.of("x-queue-type", "quorum"));
      out.confirmSelect();

      int count = 5_000;
      var received = new LinkedBlockingQueue<Integer>();
      in.basicQos(100);
      String tag = in.basicConsume("java", false, (consumerTag, delivery) -> {
        int number = Integer.parseInt(new String(delivery.getBody()));
        if (number % 50 == 49) in.basicAck(delivery.getEnvelope().getDeliveryTag(), true);
        received.add(number);
      }, consumerTag -> {});
      for (int at = 0; at < count; at++) out.basicPublish("", "java", MessageProperties.PERSISTENT_BASIC, ("" + at).getBytes());
      out.waitForConfirmsOrDie(60_000);
      int inOrder = 0;
      while (inOrder < count && Objects.equals(received.poll(30, TimeUnit.SECONDS), inOrder)) inOrder++;
      System.out.println("in order: " + inOrder);
      in.basicCancel(tag);

      var headers = new TreeMap<String, Object>(Map.of("a", (byte) -1, "b", (short) 2, "c", 3, "d", 4L, "e", 5f, "f", 6d,
          "g", new BigDecimal("7.50"), "h", new Date(8_000), "i", true));
      out.basicPublish("", "java", new AMQP.BasicProperties.Builder().headers(headers).build(), new byte[0]);
      out.waitForConfirmsOrDie(60_000);
      var got = new TreeMap<>(in.basicGet("java", true).getProps().getHeaders());
      System.out.println("header types kept: " + got.entrySet().containsAll(headers.entrySet()));

      var returned = new CompletableFuture<Return>();
      out.addReturnListener(returned::complete);
      out.basicPublish("amq.direct", "nowhere", true, null, new byte[0]);
      out.waitForConfirmsOrDie(60_000);
      System.out.println("returned before the confirm: " + returned.getNow(null).getReplyText());

      var tx = publisher.createChannel();
      tx.txSelect();
      tx.basicPublish("", "java", null, "rolled back".getBytes());
      tx.txRollback();
      tx.basicPublish("", "java", null, "committed".getBytes());
      tx.txCommit();
      System.out.println("transaction: " + new String(in.basicGet("java", true).getBody()));

      var serverChannel = consumer.createChannel();
      serverChannel.queueDeclare("java-rpc", false, true, true, null);
      var server = new StringRpcServer(serverChannel, "java-rpc") {
        @Override public String handleStringCall(String request) { return request.toUpperCase(); }
      };
      var serving = new Thread(() -> { try { server.mainloop(); } catch (IOException ended) {} });
      serving.setDaemon(true);
      serving.start();
      var caller = new RpcClient(new RpcClientParams().channel(publisher.createChannel()).exchange("").routingKey("java-rpc").timeout(30_000));
      System.out.println("rpc: " + caller.stringCall("hello"));

      try {
        consumer.createChannel().queueDeclarePassive("java-missing");
      } catch (IOException error) {
        var close = (AMQP.Channel.Close) ((ShutdownSignalException) error.getCause()).getReason();
        System.out.println("missing queue: " + close.getReplyCode() + " " + close.getClassId() + "." + close.getMethodId());
      }

      var cancelled = new CompletableFuture<String>();
      in.basicConsume("java", true, "mine", (consumerTag, delivery) -> {}, (CancelCallback) cancelled::complete);
      out.queueDelete("java");
      System.out.println("cancelled: " + cancelled.get(30, TimeUnit.SECONDS));
    }
  }
}
