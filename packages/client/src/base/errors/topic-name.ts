// Puts a topic's name back into an error message. A broker names a topic only by its id to a user who may no
// longer describe it, but the client still knows the name.

import type { Failure } from "@varve/model";

/**
 * Returns a broker's error message for a request about `topic`. If the broker denied access and named the topic
 * only by its id, the message names it by `topic` instead.
 */
export function messageWithTopic({ code, message }: Failure, topic: string): string {
  return code === "TOPIC_AUTHORIZATION_FAILED"
    ? message.replace(/the topic with id [\w-]+$/, `topic ${topic}`)
    : message;
}
