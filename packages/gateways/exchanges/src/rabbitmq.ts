// How the gateways present themselves to clients that work only with RabbitMQ.

/**
 * The RabbitMQ version that the gateways report, and whose features they offer. Some clients compare it with what
 * they need.
 */
export const rabbitMqVersion = "4.2.0";

export function nodeNameOf(nodeId: number): string {
  return `varve@${nodeId}`;
}
