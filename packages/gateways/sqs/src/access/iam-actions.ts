// The actions that AWS accepts in the policy of a queue or an SNS topic, and the others that Varve checks against one.

const sqsActions = `AddPermission CancelMessageMoveTask ChangeMessageVisibility CreateQueue DeleteMessage DeleteQueue
  GetQueueAttributes GetQueueUrl ListDeadLetterSourceQueues ListMessageMoveTasks ListQueueTags ListQueues PurgeQueue
  ReceiveMessage RemovePermission SendMessage SetQueueAttributes StartMessageMoveTask TagQueue UntagQueue`;
const snsActions = `AddPermission CreateTopic DeleteTopic GetDataProtectionPolicy GetSubscriptionAttributes
  GetTopicAttributes ListSubscriptions ListSubscriptionsByTopic ListTagsForResource ListTopics Publish
  PutDataProtectionPolicy Receive RemovePermission SetSubscriptionAttributes SetTopicAttributes Subscribe TagResource
  Unsubscribe UntagResource`;

/** The actions' IAM names in lower case, as in `sqs:sendmessage`. */
export const iamActions: readonly string[] = Object.entries({ sqs: sqsActions, sns: snsActions }).flatMap(
  ([service, names]) => names.split(/\s+/).map((name) => `${service}:${name.toLowerCase()}`),
);
