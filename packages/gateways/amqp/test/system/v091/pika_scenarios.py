"""Uses pika as an application does, and prints what it saw as JSON. Arguments: the URLs of two nodes."""

import decimal
import json
import sys

import pika

publisher, consumer = (pika.BlockingConnection(pika.URLParameters(url)) for url in sys.argv[1:3])
seen = {}


def failure(act):
    try:
        act()
    except (pika.exceptions.ChannelClosedByBroker, pika.exceptions.ConnectionClosedByBroker) as error:
        return [type(error).__name__, error.reply_code, error.reply_text]


def ready(queue):
    return consumer.channel().queue_declare(queue, passive=True).method.message_count


channel = publisher.channel()
channel.queue_declare("pika", durable=True)
channel.confirm_delivery()
headers = {"price": decimal.Decimal("19.99"), "big": 2**62, "bytes": b"\xff", "list": [1, "a", None]}
channel.basic_publish("", "pika", b"first", pika.BasicProperties(headers=headers), mandatory=True)
try:
    channel.basic_publish("", "pika-missing", b"lost", mandatory=True)
except pika.exceptions.UnroutableError as error:
    seen["returned"] = [message.body.decode() for message in error.messages]

reading = consumer.channel()
for method, properties, body in reading.consume("pika", inactivity_timeout=30):
    seen["consumed"] = [body.decode(), properties.headers == headers]
    reading.basic_ack(method.delivery_tag)
    break
reading.cancel()

tx = publisher.channel()
tx.tx_select()
tx.basic_publish("", "pika", b"rolled back")
tx.tx_rollback()
for body in (b"one", b"two"):
    tx.basic_publish("", "pika", body)
seen["beforeCommit"] = ready("pika")
tx.tx_commit()
seen["afterCommit"] = ready("pika")
first, second = tx.basic_get("pika"), tx.basic_get("pika")
tx.basic_ack(second[0].delivery_tag, multiple=True)
tx.tx_rollback()
tx.basic_ack(first[0].delivery_tag)
tx.tx_commit()
tx.close()
method, _, body = reading.basic_get("pika", auto_ack=True)
seen["afterRolledBackAck"] = [body.decode(), method.redelivered, method.message_count]

seen["confirmToTx"] = failure(channel.tx_select)
seen["commitWithoutTx"] = failure(publisher.channel().tx_commit)
seen["prefetchSize"] = failure(lambda: publisher.channel().basic_qos(prefetch_size=1))

# Without confirms, closing the connection is all that an application waits for.
quick = pika.BlockingConnection(pika.URLParameters(sys.argv[1]))
quick.channel().basic_publish("", "pika", b"last")
quick.close()
paused = consumer.channel()
seen["flow"] = failure(lambda: paused.flow(False))
if seen["flow"] is None:
    bodies = []
    paused.basic_consume("pika", lambda *delivery: bodies.append(delivery[3].decode()), auto_ack=True)
    consumer.sleep(0.2)
    seen["whilePaused"] = list(bodies)
    paused.flow(True)
    while not bodies:
        consumer.process_data_events(1)
    seen["afterPause"] = bodies
    consumer.close()
print(json.dumps(seen))
