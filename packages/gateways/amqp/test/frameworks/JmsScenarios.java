// Qpid JMS scenarios. Takes three ports, and prints one line for each scenario: its name and what it observed.

import java.util.*;
import java.util.concurrent.*;
import javax.jms.*;
import javax.jms.Queue;
import org.apache.qpid.jms.JmsConnectionFactory;

public class JmsScenarios {
  static final long PATIENCE_MS = 15_000;
  static final List<Connection> connections = new ArrayList<>();
  static String[] ports;
  static String name;

  public static void main(String[] args) throws Exception {
    ports = args;
    run("bodies", JmsScenarios::bodies);
    run("properties", JmsScenarios::properties);
    run("clientAcknowledge", JmsScenarios::clientAcknowledge);
    run("prefetch", JmsScenarios::prefetch);
    run("pull", JmsScenarios::pull);
    run("transactedSend", JmsScenarios::transactedSend);
    run("transactedReceive", JmsScenarios::transactedReceive);
    run("selectorAndBrowser", JmsScenarios::selectorAndBrowser);
    run("temporaryQueue", () -> requestReply(false));
    run("temporaryTopic", () -> requestReply(true));
    run("noLocal", JmsScenarios::noLocal);
    run("durable", JmsScenarios::durable);
    run("shared", JmsScenarios::shared);
    run("delayAndExpiry", JmsScenarios::delayAndExpiry);
    run("groups", JmsScenarios::groups);
    run("large", JmsScenarios::large);
    run("clientId", JmsScenarios::clientId);
    System.exit(0);
  }

  static Object bodies() throws Exception {
    Session out = session(0);
    BytesMessage bytes = out.createBytesMessage();
    bytes.writeInt(7);
    MapMessage map = out.createMapMessage();
    map.setShort("n", (short) 8);
    StreamMessage stream = out.createStreamMessage();
    stream.writeChar('c');
    MessageProducer producer = out.createProducer(queue(out));
    for (Message message : List.of(out.createTextMessage("text"), out.createTextMessage(), bytes, map, stream,
        out.createObjectMessage(new ArrayList<>(List.of(9))), out.createMessage())) producer.send(message);
    MessageConsumer in = consumer(1);
    return Arrays.asList(text(next(in)), text(next(in)), ((BytesMessage) next(in)).readInt(),
        describe(((MapMessage) next(in)).getObject("n")), describe(((StreamMessage) next(in)).readObject()),
        ((ObjectMessage) next(in)).getObject(), next(in).getBody(Object.class));
  }

  static Object properties() throws Exception {
    Session out = session(0);
    Message sent = out.createMessage();
    List<Object> values = List.of(true, (byte) 1, (short) 2, 3, 4L, 5f, 6d, "7");
    for (int at = 0; at < values.size(); at++) sent.setObjectProperty("p" + at, values.get(at));
    sent.setJMSType("type");
    sent.setJMSCorrelationID("correlation");
    sent.setJMSReplyTo(out.createTopic("replies"));
    out.createProducer(queue(out)).send(sent, DeliveryMode.NON_PERSISTENT, 7, 600_000);
    Message got = next(consumer(1));
    List<Object> seen = new ArrayList<>();
    for (int at = 0; at < values.size(); at++) seen.add(describe(got.getObjectProperty("p" + at)));
    Collections.addAll(seen, got.getJMSType(), got.getJMSCorrelationID(), ((Topic) got.getJMSReplyTo()).getTopicName(),
        got.getJMSPriority(), got.getJMSDeliveryMode(), got.getJMSMessageID().equals(sent.getJMSMessageID()),
        got.getJMSExpiration() == sent.getJMSExpiration(), got.getJMSDestination().equals(queue(out)));
    return seen;
  }

  static Object clientAcknowledge() throws Exception {
    send("a", "b");
    Session first = connect(1, "").createSession(Session.CLIENT_ACKNOWLEDGE);
    MessageConsumer consumer = first.createConsumer(queue(first));
    next(consumer).acknowledge();
    next(consumer);
    first.close();
    return rest(consumer(2));
  }

  static Object prefetch() throws Exception {
    send("a", "b", "c");
    MessageConsumer first = consumer(1);
    next(first);
    first.close();
    return rest(consumer(2));
  }

  static Object pull() throws Exception {
    Session in = connect(1, "jms.prefetchPolicy.all=0").createSession();
    MessageConsumer consumer = in.createConsumer(queue(in));
    List<Object> seen = new ArrayList<>(Arrays.asList(consumer.receiveNoWait(), consumer.receive(50)));
    send("a", "b");
    seen.addAll(rest(consumer));
    return seen;
  }

  static Object transactedSend() throws Exception {
    Session out = connect(0, "").createSession(Session.SESSION_TRANSACTED);
    MessageProducer producer = out.createProducer(null);
    MessageConsumer in = consumer(1);
    producer.send(queue(out), out.createTextMessage("dropped"));
    out.rollback();
    for (String text : List.of("a", "b")) producer.send(queue(out), out.createTextMessage(text));
    List<String> before = rest(in);
    out.commit();
    return List.of(before, rest(in));
  }

  static Object transactedReceive() throws Exception {
    send("a", "b");
    Session session = connect(1, "").createSession(Session.SESSION_TRANSACTED);
    MessageConsumer consumer = session.createConsumer(queue(session));
    MessageProducer forward = session.createProducer(session.createQueue(name + "-out"));
    forward.send(next(consumer));
    session.rollback();
    Message again = next(consumer);
    int deliveries = again.getIntProperty("JMSXDeliveryCount");
    forward.send(again);
    session.commit();
    next(consumer);
    session.close();
    Session in = session(2);
    return List.of(text(again), deliveries, rest(in.createConsumer(queue(in))),
        rest(in.createConsumer(in.createQueue(name + "-out"))));
  }

  static Object selectorAndBrowser() throws Exception {
    Session out = session(0);
    MessageProducer producer = out.createProducer(queue(out));
    String lastId = null;
    for (int size : List.of(1, 20, 3, 4)) {
      Message message = out.createTextMessage("" + size);
      message.setIntProperty("size", size);
      message.setJMSCorrelationID("c" + size);
      producer.send(message);
      lastId = message.getJMSMessageID();
    }
    Session in = session(1);
    List<String> browsed = new ArrayList<>();
    for (Enumeration<?> all = in.createBrowser(queue(in)).getEnumeration(); all.hasMoreElements();)
      browsed.add(text((Message) all.nextElement()));
    String selector = "size > 10 OR JMSCorrelationID = 'c3' OR JMSMessageID = '" + lastId + "'";
    return List.of(browsed, rest(in.createConsumer(queue(in), selector)), rest(consumer(2)));
  }

  static Object requestReply(boolean isTopic) throws Exception {
    Session client = session(0);
    Destination replies = isTopic ? client.createTemporaryTopic() : client.createTemporaryQueue();
    MessageConsumer consumer = client.createConsumer(replies);
    Message request = client.createTextMessage("ping");
    request.setJMSReplyTo(replies);
    client.createProducer(queue(client)).send(request);
    Destination replyTo = next(consumer(1)).getJMSReplyTo();
    Session service = session(1);
    service.createProducer(replyTo).send(service.createTextMessage("named"));
    service.createProducer(null).send(replyTo, service.createTextMessage("anonymous"));
    List<String> texts = List.of(text(next(consumer)), text(next(consumer)));
    consumer.close();
    if (isTopic) ((TemporaryTopic) replies).delete();
    else ((TemporaryQueue) replies).delete();
    return List.of(texts, failure(() -> service.createProducer(replyTo).send(service.createMessage())));
  }

  static Object noLocal() throws Exception {
    Session own = session(0);
    MessageConsumer consumer = own.createConsumer(topic(own), null, true);
    own.createProducer(topic(own)).send(own.createTextMessage("own"));
    publish("other");
    return text(next(consumer));
  }

  static Object durable() throws Exception {
    Connection first = connect(1, "jms.clientID=shop");
    Session before = first.createSession();
    before.createDurableConsumer(topic(before), "all");
    first.close();
    publish("kept", "replaced");
    Session in = connect(2, "jms.clientID=shop").createSession();
    MessageConsumer resumed = in.createDurableConsumer(topic(in), "all");
    String kept = text(next(resumed));
    resumed.close();
    MessageConsumer changed = in.createDurableConsumer(topic(in), "all", "1 = 1", false);
    publish("new");
    List<String> afterChange = rest(changed);
    changed.close();
    in.unsubscribe("all");
    return List.of(kept, afterChange, failure(() -> in.unsubscribe("all")));
  }

  static Object shared() throws Exception {
    Session one = session(1);
    Session two = session(2);
    List<MessageConsumer> lasting = List.of(one.createSharedDurableConsumer(topic(one), "d"),
        two.createSharedDurableConsumer(topic(two), "d"));
    List<MessageConsumer> passing = List.of(one.createSharedConsumer(topic(one), "v"),
        two.createSharedConsumer(topic(two), "v"));
    publish("a", "b", "c");
    List<Object> seen = new ArrayList<>();
    for (List<MessageConsumer> consumers : List.of(lasting, passing)) {
      List<String> texts = new ArrayList<>();
      for (long endMs = System.currentTimeMillis() + PATIENCE_MS; texts.size() < 3 && System.currentTimeMillis() < endMs;)
        for (MessageConsumer consumer : consumers) texts.addAll(rest(consumer));
      Collections.sort(texts);
      seen.add(texts);
    }
    lasting.get(0).close();
    seen.add(failure(() -> one.unsubscribe("d")));
    lasting.get(1).close();
    seen.add(failure(() -> one.unsubscribe("d")));
    return seen;
  }

  static Object delayAndExpiry() throws Exception {
    Session out = session(0);
    MessageProducer producer = out.createProducer(queue(out));
    producer.send(out.createTextMessage("expired"), DeliveryMode.PERSISTENT, 4, 1);
    producer.setDeliveryDelay(1_000);
    producer.send(out.createTextMessage("delayed"));
    Session in = connect(1, "jms.localMessageExpiry=false").createSession();
    Message got = next(in.createConsumer(queue(in)));
    return List.of(text(got), System.currentTimeMillis() >= got.getJMSDeliveryTime());
  }

  static Object groups() throws Exception {
    BlockingQueue<String> handled = new LinkedBlockingQueue<>();
    for (int node = 1; node <= 2; node++) consumer(node).setMessageListener(message -> handled.add(text(message)));
    Session out = session(0);
    MessageProducer producer = out.createProducer(queue(out));
    for (int at = 0; at < 5; at++) {
      Message message = out.createTextMessage("" + at);
      message.setStringProperty("JMSXGroupID", "g");
      producer.send(message);
    }
    List<String> seen = new ArrayList<>();
    while (seen.size() < 5) seen.add(handled.poll(PATIENCE_MS, TimeUnit.MILLISECONDS));
    return seen;
  }

  static Object large() throws Exception {
    String text = "0123456789".repeat(90_000);
    send(text);
    return text.equals(text(next(consumer(1))));
  }

  static Object clientId() throws Exception {
    connect(0, "jms.clientID=only");
    return failure(() -> connect(1, "jms.clientID=only").createSession());
  }

  interface Action {
    void run() throws Exception;
  }

  static void run(String scenario, Callable<Object> body) throws Exception {
    name = scenario;
    Object result;
    try {
      result = body.call();
    } catch (Exception error) {
      result = error;
    }
    System.out.println("scenario " + scenario + " " + result);
    for (Connection connection : connections) connection.close();
    connections.clear();
  }

  static String failure(Action action) {
    try {
      action.run();
      return "none";
    } catch (Exception error) {
      return error.getClass().getSimpleName();
    }
  }

  static Connection connect(int node, String options) throws JMSException {
    String url = "amqp://127.0.0.1:" + ports[node] + "?jms.requestTimeout=" + PATIENCE_MS + "&" + options;
    Connection connection = new JmsConnectionFactory(url).createConnection();
    connections.add(connection);
    connection.start();
    return connection;
  }

  static Session session(int node) throws JMSException {
    return connect(node, "").createSession();
  }

  static Queue queue(Session session) throws JMSException {
    return session.createQueue(name);
  }

  static Topic topic(Session session) throws JMSException {
    return session.createTopic(name);
  }

  static MessageConsumer consumer(int node) throws JMSException {
    Session session = session(node);
    return session.createConsumer(queue(session));
  }

  static void send(String... texts) throws JMSException {
    Session session = session(0);
    for (String text : texts) session.createProducer(queue(session)).send(session.createTextMessage(text));
  }

  static void publish(String... texts) throws JMSException {
    Session session = session(0);
    for (String text : texts) session.createProducer(topic(session)).send(session.createTextMessage(text));
  }

  static Message next(MessageConsumer consumer) throws JMSException {
    return Objects.requireNonNull(consumer.receive(PATIENCE_MS), "no message arrived");
  }

  /** What the queue has now, which `receiveNoWait` learns by a drain. A redelivered message has a star. */
  static List<String> rest(MessageConsumer consumer) throws JMSException {
    List<String> texts = new ArrayList<>();
    for (Message message; (message = consumer.receiveNoWait()) != null;)
      texts.add(text(message) + (message.getJMSRedelivered() ? "*" : ""));
    return texts;
  }

  static String text(Message message) {
    try {
      return ((TextMessage) message).getText();
    } catch (JMSException error) {
      throw new RuntimeException(error);
    }
  }

  static String describe(Object value) {
    return value.getClass().getSimpleName() + ":" + value;
  }
}
