// A Spring AMQP application whose listener fails twice, and gets the message again through a TTL queue.

import java.net.URI;
import java.util.concurrent.*;
import org.springframework.amqp.AmqpRejectAndDontRequeueException;
import org.springframework.amqp.core.*;
import org.springframework.amqp.rabbit.annotation.EnableRabbit;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.config.SimpleRabbitListenerContainerFactory;
import org.springframework.amqp.rabbit.connection.*;
import org.springframework.amqp.rabbit.core.*;
import org.springframework.context.annotation.*;

@Configuration(proxyBeanMethods = false)
@EnableRabbit
public class SpringApplication {
  static final CompletableFuture<String> done = new CompletableFuture<>();
  static String url;

  @Bean ConnectionFactory connections() {
    var factory = new CachingConnectionFactory(URI.create(url));
    factory.setPublisherConfirmType(CachingConnectionFactory.ConfirmType.CORRELATED);
    return factory;
  }

  @Bean RabbitAdmin admin(ConnectionFactory connections) { return new RabbitAdmin(connections); }

  @Bean SimpleRabbitListenerContainerFactory rabbitListenerContainerFactory(ConnectionFactory connections) {
    var factory = new SimpleRabbitListenerContainerFactory();
    factory.setConnectionFactory(connections);
    return factory;
  }

  @Bean Declarables topology() {
    var shop = new TopicExchange("spring.shop");
    var retry = new FanoutExchange("spring.retry");
    var orders = QueueBuilder.durable("spring.orders").deadLetterExchange(retry.getName()).build();
    var wait = QueueBuilder.durable("spring.wait").ttl(300).deadLetterExchange(shop.getName()).build();
    return new Declarables(shop, retry, orders, wait, new Queue("spring.upper"), new AnonymousQueue(),
        BindingBuilder.bind(orders).to(shop).with("order.*"), BindingBuilder.bind(wait).to(retry));
  }

  @RabbitListener(queues = "spring.orders")
  public void order(Message message) {
    var deaths = message.getMessageProperties().getXDeathHeader();
    long retries = deaths == null ? 0 : (Long) deaths.get(0).get("count");
    if (retries < 2) throw new AmqpRejectAndDontRequeueException("not yet");
    done.complete(new String(message.getBody()) + " after " + retries + " retries, as " + message.getMessageProperties().getReceivedRoutingKey());
  }

  @RabbitListener(queues = "spring.upper")
  public String upper(String text) { return text.toUpperCase(); }

  public static void main(String[] args) throws Exception {
    url = args[0];
    try (var context = new AnnotationConfigApplicationContext(SpringApplication.class)) {
      var template = new RabbitTemplate(context.getBean(ConnectionFactory.class));
      template.setReplyTimeout(30_000);
      var confirm = new CorrelationData();
      long startMs = System.currentTimeMillis();
      template.convertAndSend("spring.shop", "order.placed", "order 1", confirm);
      System.out.println("confirmed: " + confirm.getFuture().get(30, TimeUnit.SECONDS).isAck());
      System.out.println("handled: " + done.get(60, TimeUnit.SECONDS));
      System.out.println("waited: " + (System.currentTimeMillis() - startMs >= 600));
      System.out.println("reply: " + template.convertSendAndReceive("spring.upper", "hello"));
    }
  }
}
