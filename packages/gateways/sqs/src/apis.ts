// The actions of each AWS service that the listener serves.

import { actions } from "./actions/index.ts";
import type { Action } from "./call.ts";
import { accountId, userArnOf } from "./queues/names.ts";
import { publish, publishBatch } from "./sns/publish.ts";
import { subscriptionActions } from "./sns/subscription-actions.ts";
import { topicActions } from "./sns/topic-actions.ts";
import type { ApiName } from "./wire/codec.ts";

const getCallerIdentity: Action = async ({ caller }) => {
  const { user } = caller.session.principal;
  return { UserId: user, Account: accountId, Arn: userArnOf(user) };
};

export type Apis = Readonly<Record<ApiName, ReadonlyMap<string, Action>>>;

export const apis: Apis = {
  SQS: actions,
  SNS: new Map(
    Object.entries({ ...topicActions, ...subscriptionActions, Publish: publish, PublishBatch: publishBatch }),
  ),
  STS: new Map([["GetCallerIdentity", getCallerIdentity]]),
};

/** The AWS service that an action belongs to: SQS, unless only another service has it. */
export const apiOf = (action: string): ApiName =>
  (["SQS", "SNS", "STS"] as const).find((api) => apis[api].has(action)) ?? "SQS";
