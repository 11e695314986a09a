// What a batch remembers of each record, to place it again.

/**
 * Encodes two facts about a record as one number, its ticket: its send order within its topic, and whether the
 * caller chose its partition. Both are needed to assign partitions again if the topic grows or is recreated.
 * Tickets sort in send order.
 */
export function ticketOf(position: number, namesPartition: boolean): number {
  return 2 * position + (namesPartition ? 1 : 0);
}

export function namesPartition(ticket: number): boolean {
  return ticket % 2 === 1;
}
