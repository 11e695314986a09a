# SQS and SNS resources, plain and with the options that Varve stores.

variable "endpoint" { type = string }

provider "aws" {
  region                  = "eu-west-1"
  access_key              = "test"
  secret_key              = "test"
  skip_metadata_api_check = true
  endpoints {
    iam = var.endpoint
    sns = var.endpoint
    sqs = var.endpoint
    sts = var.endpoint
  }
}

resource "aws_sns_topic" "plain" { name = "plain" }

resource "aws_sns_topic" "full" {
  name                             = "full"
  display_name                     = "Orders"
  kms_master_key_id                = "alias/aws/sns"
  signature_version                = 2
  tracing_config                   = "Active"
  sqs_success_feedback_sample_rate = 50
  sqs_failure_feedback_role_arn    = "arn:aws:iam::000000000000:role/feedback"
  delivery_policy                  = jsonencode({ http = { disableSubscriptionOverrides = false } })
  tags                             = { team = "shop" }
}

resource "aws_sns_topic" "fifo" {
  name                        = "events.fifo"
  fifo_topic                  = true
  content_based_deduplication = true
  fifo_throughput_scope       = "MessageGroup"
}

resource "aws_sns_topic_policy" "plain" {
  arn = aws_sns_topic.plain.arn
  policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Principal = { AWS = "*" }, Action = "sns:Publish", Resource = aws_sns_topic.plain.arn }]
  })
}

resource "aws_sqs_queue" "plain" { name = "plain" }

resource "aws_sqs_queue" "letters" {
  name                    = "letters"
  sqs_managed_sse_enabled = true
}

resource "aws_sqs_queue" "fifo" {
  name                        = "events.fifo"
  fifo_queue                  = true
  content_based_deduplication = true
  deduplication_scope         = "messageGroup"
  fifo_throughput_limit       = "perMessageGroupId"
  delay_seconds               = 5
  max_message_size            = 2048
  message_retention_seconds   = 86400
  receive_wait_time_seconds   = 10
  kms_master_key_id           = "alias/aws/sqs"
  tags                        = { team = "shop" }
}

resource "aws_sqs_queue_redrive_policy" "plain" {
  queue_url      = aws_sqs_queue.plain.id
  redrive_policy = jsonencode({ deadLetterTargetArn = aws_sqs_queue.letters.arn, maxReceiveCount = 4 })
}

resource "aws_sqs_queue_redrive_allow_policy" "letters" {
  queue_url            = aws_sqs_queue.letters.id
  redrive_allow_policy = jsonencode({ redrivePermission = "byQueue", sourceQueueArns = [aws_sqs_queue.plain.arn] })
}

resource "aws_sqs_queue_policy" "plain" {
  queue_url = aws_sqs_queue.plain.id
  policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Principal = { Service = "sns.amazonaws.com" }, Action = "sqs:SendMessage", Resource = aws_sqs_queue.plain.arn }]
  })
}

resource "aws_sns_topic_subscription" "fifo" {
  topic_arn = aws_sns_topic.fifo.arn
  protocol  = "sqs"
  endpoint  = aws_sqs_queue.fifo.arn
}

resource "aws_sns_topic_subscription" "filtered" {
  topic_arn            = aws_sns_topic.full.arn
  protocol             = "sqs"
  endpoint             = aws_sqs_queue.plain.arn
  raw_message_delivery = true
  filter_policy_scope  = "MessageBody"
  filter_policy        = jsonencode({ kind = ["tea"] })
  redrive_policy       = jsonencode({ deadLetterTargetArn = aws_sqs_queue.letters.arn })
}
