// Plays a browser's session and an application's template through Spring's relay. Argument: the STOMP port.

import java.util.List;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.springframework.messaging.Message;
import org.springframework.messaging.simp.SimpMessagingTemplate;
import org.springframework.messaging.simp.stomp.StompBrokerRelayMessageHandler;
import org.springframework.messaging.simp.stomp.StompCommand;
import org.springframework.messaging.simp.stomp.StompHeaderAccessor;
import org.springframework.messaging.support.ExecutorSubscribableChannel;
import org.springframework.messaging.support.MessageBuilder;

public class Relay {
  static final ExecutorSubscribableChannel fromBrowser = new ExecutorSubscribableChannel();
  static final LinkedBlockingQueue<Message<?>> received = new LinkedBlockingQueue<>();

  public static void main(String[] args) throws Exception {
    var toBrowser = new ExecutorSubscribableChannel();
    var fromApplication = new ExecutorSubscribableChannel();
    toBrowser.subscribe(received::add);
    var relay = new StompBrokerRelayMessageHandler(fromBrowser, toBrowser, fromApplication, List.of("/topic", "/queue"));
    relay.setRelayPort(Integer.parseInt(args[0]));
    relay.setApplicationEventPublisher(event -> {});
    relay.start();
    while (!relay.isBrokerAvailable()) Thread.sleep(20);
    var template = new SimpMessagingTemplate(fromApplication);

    send(StompCommand.CONNECT, "accept-version", "1.2,1.1,1.0", "host", "shop.example", "heart-beat", "0,0");
    printNext();
    send(StompCommand.SUBSCRIBE, "id", "sub-0", "destination", "/topic/prices.*", "receipt", "1");
    printNext();
    template.convertAndSend("/topic/prices.tea", "9.50".getBytes());
    printNext();
    send(StompCommand.SUBSCRIBE, "id", "sub-1", "destination", "/queue/errors-user1", "auto-delete", "true", "receipt", "2");
    printNext();
    template.convertAndSend("/queue/errors-user1", "sold out".getBytes());
    printNext();
    send(StompCommand.DISCONNECT, "receipt", "3");
    printNext();
    System.exit(0);
  }

  static void send(StompCommand command, String... headers) {
    var accessor = StompHeaderAccessor.create(command);
    accessor.setSessionId("1");
    for (int at = 0; at < headers.length; at += 2) {
      if (headers[at].equals("destination")) accessor.setDestination(headers[at + 1]);
      else accessor.setNativeHeader(headers[at], headers[at + 1]);
    }
    accessor.setLeaveMutable(true);
    fromBrowser.send(MessageBuilder.createMessage(new byte[0], accessor.getMessageHeaders()));
  }

  static void printNext() throws InterruptedException {
    var message = received.poll(60, TimeUnit.SECONDS);
    if (message == null) System.exit(1);
    var accessor = StompHeaderAccessor.wrap(message);
    var body = new String((byte[]) message.getPayload());
    System.out.println(accessor.getCommand() != StompCommand.MESSAGE
        ? (accessor.getCommand() + " " + body).trim()
        : String.join(" ", accessor.getSubscriptionId(), accessor.getDestination(), body));
  }
}
