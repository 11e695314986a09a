"""Prints what boto3 observes of the SQS server at the loopback URL in its argument."""

import json
import sys

import boto3
from botocore.exceptions import ClientError

sqs = boto3.client("sqs", endpoint_url=sys.argv[1], region_name="us-east-1")
protocol = sqs.meta.service_model.protocol
name = f"boto-{protocol}"
seen = {"protocol": protocol}

dead = sqs.create_queue(QueueName=f"{name}-dead")["QueueUrl"]
arn = sqs.get_queue_attributes(QueueUrl=dead, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"]
policy = json.dumps({"deadLetterTargetArn": arn, "maxReceiveCount": "5"})
url = sqs.create_queue(QueueName=name, Attributes={"RedrivePolicy": policy}, tags={"a": "1", "b": "2"})["QueueUrl"]
sqs.tag_queue(QueueUrl=url, Tags={"c": "3"})
sqs.untag_queue(QueueUrl=url, TagKeys=["a"])
sqs.set_queue_attributes(QueueUrl=url, Attributes={"VisibilityTimeout": "40"})
seen["tags"] = sqs.list_queue_tags(QueueUrl=url)["Tags"]
seen["timeout"] = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"]["VisibilityTimeout"]
seen["queues"] = len(sqs.list_queues(QueueNamePrefix=name)["QueueUrls"])
seen["isSource"] = sqs.list_dead_letter_source_queues(QueueUrl=dead)["queueUrls"] == [url]

attributes = {
    "text": {"DataType": "String", "StringValue": "ä"},
    "bytes": {"DataType": "Binary", "BinaryValue": b"\0\xff"},
}
entry = {"Id": "a", "MessageBody": "grüße <&>\r\n+😀", "MessageAttributes": attributes}
sent = sqs.send_message_batch(QueueUrl=url, Entries=[entry])["Successful"][0]


def receive():
    names = {"AttributeNames": ["All"], "MessageAttributeNames": ["All"]}
    return sqs.receive_message(QueueUrl=url, WaitTimeSeconds=10, **names)["Messages"][0]


change = {"Id": "a", "ReceiptHandle": receive()["ReceiptHandle"], "VisibilityTimeout": 0}
sqs.change_message_visibility_batch(QueueUrl=url, Entries=[change])
message = receive()
seen["body"] = message["Body"]
seen["count"] = message["Attributes"]["ApproximateReceiveCount"]
seen["sameAttributes"] = message["MessageAttributes"] == attributes
seen["digests"] = [sent["MD5OfMessageAttributes"], message["MD5OfMessageAttributes"]]
handles = [{"Id": "a", "ReceiptHandle": message["ReceiptHandle"]}, {"Id": "b", "ReceiptHandle": "nonsense"}]
deleted = sqs.delete_message_batch(QueueUrl=url, Entries=handles)
seen["deleted"] = [deleted["Successful"][0]["Id"], deleted["Failed"][0]["Code"], deleted["Failed"][0]["SenderFault"]]

sqs.purge_queue(QueueUrl=url)
sqs.delete_queue(QueueUrl=url)
try:
    sqs.get_queue_url(QueueName=name)
except ClientError as error:
    seen["error"] = [type(error).__name__, error.response["Error"]["Code"]]
print(json.dumps(seen))
